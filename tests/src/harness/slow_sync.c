// Preloaded into a node to delay and record its syncs. See slow_sync.rs.
//
// The file named by SLOW_SYNC_DELAY holds the delay in milliseconds. Each delayed sync appends one
// byte to the file named by SLOW_SYNC_COUNT. Each completed sync appends the inode and the synced
// length to the file named by SLOW_SYNC_LENGTHS. SLOW_SYNC_KILL_AT=N kills the process instead of
// its Nth sync.

#define _GNU_SOURCE
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

static int open_named(const char *variable, int flags) {
    const char *path = getenv(variable);
    return path ? open(path, flags | O_CLOEXEC) : -1;
}

static void delay(void) {
    char text[16] = {0};
    int file = open_named("SLOW_SYNC_DELAY", O_RDONLY);
    if (file < 0) return;
    int milliseconds = read(file, text, sizeof text - 1) > 0 ? atoi(text) : 0;
    close(file);
    if (milliseconds <= 0) return;

    file = open_named("SLOW_SYNC_COUNT", O_WRONLY | O_APPEND);
    if (file < 0 || write(file, ".", 1) != 1) abort();
    close(file);
    poll(NULL, 0, milliseconds);
}

static void kill_if_due(void) {
    static _Atomic int syncs;
    const char *nth = getenv("SLOW_SYNC_KILL_AT");
    if (nth && ++syncs == atoi(nth)) raise(SIGKILL);
}

static void record(const struct stat *synced) {
    int file = open_named("SLOW_SYNC_LENGTHS", O_WRONLY | O_APPEND);
    if (file < 0) return;
    dprintf(file, "%lu %ld\n", (unsigned long)synced->st_ino, (long)synced->st_size);
    close(file);
}

static int sync_with(long call, int file) {
    kill_if_due();
    delay();

    // Only the bytes that were written before the call are certain to be covered.
    struct stat before;
    int is_regular = fstat(file, &before) == 0 && S_ISREG(before.st_mode);
    int result = syscall(call, file);
    if (result == 0 && is_regular) record(&before);
    return result;
}

int fsync(int file) {
    return sync_with(SYS_fsync, file);
}

int fdatasync(int file) {
    return sync_with(SYS_fdatasync, file);
}
