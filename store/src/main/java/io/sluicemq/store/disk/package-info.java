/** The journal's file system abstraction, which lets tests inject crashes, torn writes, full disks and I/O errors. */
package io.sluicemq.store.disk;
