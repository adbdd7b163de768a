// Preloaded into a node to delay its syncs. See slow_sync.rs.
//
// The file named by SLOW_SYNC_DELAY holds the delay in milliseconds. Each delayed sync appends one
// byte to the file named by SLOW_SYNC_COUNT.

#define _GNU_SOURCE
#include <fcntl.h>
#include <poll.h>
#include <stdlib.h>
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

int fsync(int file) {
    delay();
    return syscall(SYS_fsync, file);
}

int fdatasync(int file) {
    delay();
    return syscall(SYS_fdatasync, file);
}
