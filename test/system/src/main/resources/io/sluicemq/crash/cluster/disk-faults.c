/* Injects a disk fault while the file that its environment variable names exists. See DiskFaultLibrary. */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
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

int statvfs64(const char *path, struct statvfs64 *result) {
    int low = is_active("DISK_LOW");
    int status = ((int (*)(const char *, struct statvfs64 *)) dlsym(RTLD_NEXT, "statvfs64"))(path, result);
    if (status == 0 && low) {
        result->f_bavail = result->f_bfree = (199 << 20) / result->f_frsize;
    }
    return status;
}
