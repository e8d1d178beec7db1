/** The journal's file system abstraction, which lets tests inject crashes, torn writes, full disks and I/O errors. */
@NullMarked
package io.sluicemq.store.disk;

import org.jspecify.annotations.NullMarked;
