package io.sluicemq.testkit;

import static java.nio.file.StandardOpenOption.WRITE;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.file.Path;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

@Tag("full")
class ProcessSlotsIT {

    private static final int SLOTS = 2;

    @TempDir
    Path directory;

    @Test
    void shouldGiveEachProcessOneSlotAndPassOnThatOfAKilledProcess() throws IOException {
        try (ChildJvm first = ChildJvm.start(directory, SlotHolder.class)) {
            assertThat(first.nextLine()).isEqualTo("acquired");
            assertThat(freeSlots()).isOne();
            try (ChildJvm second = ChildJvm.start(directory, SlotHolder.class)) {
                assertThat(second.nextLine()).isEqualTo("acquired");
                assertThat(freeSlots()).isZero();
                try (ChildJvm third = ChildJvm.start(directory, SlotHolder.class)) {
                    second.kill();
                    assertThat(third.nextLine()).isEqualTo("acquired");
                    assertThat(freeSlots()).isZero();
                }
            }
        }
        assertThat(freeSlots()).isEqualTo(SLOTS);
    }

    private int freeSlots() throws IOException {
        int free = 0;
        for (int i = 0; i < SLOTS; i++) {
            try (FileChannel slot = FileChannel.open(directory.resolve("slot-" + i), WRITE)) {
                free += slot.tryLock() == null ? 0 : 1;
            }
        }
        return free;
    }

    static final class SlotHolder {
        public static void main(String[] args) throws Exception {
            try (var _ = new ProcessSlots(Path.of("."), SLOTS).acquire()) {
                System.out.println("acquired");
                System.in.read();
            }
        }
    }
}
