/* Injects a disk fault while the file that its environment variable names exists. See DiskFaultLibrary. */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <ftw.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/statvfs.h>
#include <unistd.h>

static int is_active(const char *fault) {
    const char *marker = getenv(fault);
    return marker != NULL && access(marker, F_OK) == 0;
}

static int sync_with(const char *function, int fd) {
    if (is_active("DISK_FULL")) {
        errno = ENOSPC;
        return -1;
    }
    while (is_active("DISK_HUNG")) {
        usleep(20000);
    }
    for (int i = 0; i < 30 && is_active("DISK_VERY_SLOW"); i++) {
        usleep(100000);
    }
    if (is_active("DISK_SLOW")) {
        usleep(300000);
    }
    return ((int (*)(int)) dlsym(RTLD_NEXT, function))(fd);
}

int fsync(int fd) { return sync_with("fsync", fd); }

int fdatasync(int fd) { return sync_with("fdatasync", fd); }

static __thread long long remaining;

static int subtract_size(const char *path, const struct stat *file, int type, struct FTW *position) {
    remaining -= type == FTW_F ? file->st_size : 0;
    return 0;
}

/* Returns the free bytes to report, or -1 for the real ones. */
static long long free_bytes(void) {
    FILE *marker = is_active("DISK_SMALL") ? fopen(getenv("DISK_SMALL"), "r") : NULL;
    if (marker == NULL) {
        return is_active("DISK_LOW") ? 199 << 20 : -1;
    }
    char data[4096];
    if (fscanf(marker, "%lld %4095[^\n]", &remaining, data) != 2) {
        abort();
    }
    fclose(marker);
    nftw(data, subtract_size, 8, FTW_PHYS);
    return remaining < 0 ? 0 : remaining;
}

int statvfs64(const char *path, struct statvfs64 *result) {
    long long bytes = free_bytes();
    int status = ((int (*)(const char *, struct statvfs64 *)) dlsym(RTLD_NEXT, "statvfs64"))(path, result);
    if (status == 0 && bytes >= 0) {
        result->f_bavail = result->f_bfree = bytes / result->f_frsize;
    }
    return status;
}
