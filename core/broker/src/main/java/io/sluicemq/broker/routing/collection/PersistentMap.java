package io.sluicemq.broker.routing.collection;

import io.sluicemq.base.KeyOrder;
import io.sluicemq.base.TouchedEntries;
import io.vavr.collection.TreeMap;
import java.util.ArrayDeque;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.function.BiConsumer;
import java.util.stream.Stream;
import java.util.stream.StreamSupport;
import org.jspecify.annotations.Nullable;

/**
 * An immutable hash array mapped trie. Keys with the same hash code form a tree in {@link KeyOrder}, so every operation takes
 * logarithmic time whatever keys a client chooses. A lookup allocates nothing unless its key collides.
 */
public final class PersistentMap<K, V> implements Iterable<Map.Entry<K, V>> {
    private static final int BITS = 5;
    private static final PersistentMap<?, ?> EMPTY = new PersistentMap<>(null, 0);

    private sealed interface Node {}

    /** The keys with one hash code. */
    private sealed interface Bucket extends Node {
        int hash();
    }

    private record Leaf(int hash, Object key, Object value) implements Bucket {}

    /** A list has the keys that the order cannot tell apart, which is almost always one. */
    private record Collisions(int hash, TreeMap<Object, List<Leaf>> leaves) implements Bucket {

        List<Leaf> tiedWith(Object key) {
            return leaves.getOrElse(key, List.of());
        }

        /** @param leaf null to remove the key */
        Collisions with(Object key, @Nullable Leaf leaf) {
            List<Leaf> tied =
                    Stream.concat(tiedWith(key).stream().filter(each -> !each.key.equals(key)), Stream.ofNullable(leaf))
                            .toList();
            return new Collisions(hash, tied.isEmpty() ? leaves.remove(key) : leaves.put(tied.getFirst().key, tied));
        }
    }

    /** Has a child for each bit of the bitmap. */
    @SuppressWarnings("ArrayRecordComponent") // never compared or exposed
    private record Branch(int bitmap, Node[] children) implements Node {

        int indexOf(int bit) {
            return Integer.bitCount(bitmap & (bit - 1));
        }

        @Nullable
        Node child(int bit) {
            return (bitmap & bit) == 0 ? null : children[indexOf(bit)];
        }

        Branch with(int bit, @Nullable Node child) {
            int at = indexOf(bit);
            int changed = child == null ? bitmap & ~bit : bitmap | bit;
            int following = Integer.bitCount(bitmap & ~bit) - at;
            Node[] copy = new Node[Integer.bitCount(changed)];
            System.arraycopy(children, 0, copy, 0, at);
            System.arraycopy(children, children.length - following, copy, copy.length - following, following);
            if (child != null) {
                copy[at] = child;
            }
            return new Branch(changed, copy);
        }
    }

    private final @Nullable Node root;
    private final int size;

    private PersistentMap(@Nullable Node root, int size) {
        this.root = root;
        this.size = size;
    }

    @SuppressWarnings("unchecked") // the instance is empty
    public static <K, V> PersistentMap<K, V> empty() {
        return (PersistentMap<K, V>) EMPTY;
    }

    public int size() {
        return size;
    }

    public boolean isEmpty() {
        return size == 0;
    }

    private static int bitOf(int hash, int shift) {
        return 1 << (hash >>> shift);
    }

    @SuppressWarnings("unchecked") // put has stored a V
    public @Nullable V get(K key) {
        if (root == null) {
            return null;
        }
        int hash = key.hashCode();
        Node node = root;
        for (int shift = 0; node instanceof Branch branch; shift += BITS) {
            node = branch.child(bitOf(hash, shift));
        }
        if (node instanceof Leaf leaf) {
            return leaf.hash == hash && leaf.key.equals(key) ? (V) leaf.value : null;
        }
        if (node instanceof Collisions collisions && collisions.hash == hash) {
            for (Leaf leaf : collisions.tiedWith(key)) {
                if (leaf.key.equals(key)) {
                    return (V) leaf.value;
                }
            }
        }
        return null;
    }

    public V getOrElse(K key, V fallback) {
        V value = get(key);
        return value == null ? fallback : value;
    }

    public boolean containsKey(K key) {
        return get(key) != null;
    }

    public PersistentMap<K, V> put(K key, V value) {
        TouchedEntries.add(1);
        return new PersistentMap<>(put(root, 0, new Leaf(key.hashCode(), key, value)),
                containsKey(key) ? size : size + 1);
    }

    private static Node put(@Nullable Node node, int shift, Leaf added) {
        int bit = bitOf(added.hash, shift);
        return switch (node) {
            case null -> added;
            case Branch branch -> branch.with(bit, put(branch.child(bit), shift + BITS, added));
            case Bucket other when other.hash() != added.hash ->
                put(new Branch(bitOf(other.hash(), shift), new Node[] {other}), shift, added);
            case Collisions collisions -> collisions.with(added.key, added);
            case Leaf leaf -> leaf.key.equals(added.key)
                    ? added
                    : new Collisions(leaf.hash, TreeMap.empty(KeyOrder::compare)).with(leaf.key, leaf)
                            .with(added.key, added);
        };
    }

    public PersistentMap<K, V> remove(K key) {
        TouchedEntries.add(1);
        return containsKey(key) ? new PersistentMap<>(remove(root, 0, key), size - 1) : this;
    }

    /** The key must be present. */
    private static @Nullable Node remove(@Nullable Node node, int shift, Object key) {
        if (node instanceof Branch branch) {
            int bit = bitOf(key.hashCode(), shift);
            Branch rest = branch.with(bit, remove(branch.child(bit), shift + BITS, key));
            if (rest.children.length == 1 && rest.children[0] instanceof Bucket only) {
                return only;
            }
            return rest.children.length == 0 ? null : rest;
        }
        Collisions rest = node instanceof Collisions collisions ? collisions.with(key, null) : null;
        return rest == null || rest.leaves.isEmpty() ? null : rest;
    }

    /** The order depends only on the keys. */
    @Override
    public Iterator<Map.Entry<K, V>> iterator() {
        ArrayDeque<Node> pending = new ArrayDeque<>();
        if (root != null) {
            pending.push(root);
        }
        return new Iterator<>() {
            @Override
            public boolean hasNext() {
                return !pending.isEmpty();
            }

            @Override
            @SuppressWarnings("unchecked") // put has stored a K and a V
            public Map.Entry<K, V> next() {
                while (true) {
                    switch (pending.pop()) {
                        case Leaf leaf -> {
                            return Map.entry((K) leaf.key, (V) leaf.value);
                        }
                        case Collisions collisions -> collisions.leaves.valuesIterator()
                                .forEach(tied -> tied.forEach(pending::push));
                        case Branch branch -> {
                            for (int i = branch.children.length - 1; i >= 0; i--) {
                                pending.push(branch.children[i]);
                            }
                        }
                    }
                }
            }
        };
    }

    /** Visits the entries without allocating them. */
    public void forEach(BiConsumer<? super K, ? super V> action) {
        if (root != null) {
            forEach(root, action);
        }
    }

    @SuppressWarnings("unchecked") // put has stored a K and a V
    private void forEach(Node node, BiConsumer<? super K, ? super V> action) {
        if (node instanceof Leaf leaf) {
            action.accept((K) leaf.key, (V) leaf.value);
        } else if (node instanceof Branch branch) {
            for (Node child : branch.children) {
                forEach(child, action);
            }
        } else if (node instanceof Collisions collisions) {
            collisions.leaves.valuesIterator().forEach(tied -> tied.forEach(leaf -> forEach(leaf, action)));
        }
    }

    public Stream<Map.Entry<K, V>> stream() {
        return StreamSupport.stream(spliterator(), false);
    }

    public Stream<K> keys() {
        return stream().map(Map.Entry::getKey);
    }

    public Stream<V> values() {
        return stream().map(Map.Entry::getValue);
    }
}
