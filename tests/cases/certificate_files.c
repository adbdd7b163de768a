// Preloaded into a program to trace its syncs and renames.
//
// Each call prints a line to standard error. The process is killed instead of making the call whose
// number is in KILL_AT_STEP.

#define _GNU_SOURCE
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

static void step(const char *name) {
    static int count;
    const char *fatal = getenv("KILL_AT_STEP");
    if (fatal && ++count == atoi(fatal)) raise(SIGKILL);
    dprintf(STDERR_FILENO, "%s\n", name);
}

int fsync(int file) {
    struct stat status;
    step(!fstat(file, &status) && S_ISDIR(status.st_mode) ? "sync directory" : "sync file");
    return syscall(SYS_fsync, file);
}

int rename(const char *from, const char *to) {
    step("rename");
    return renameat(AT_FDCWD, from, AT_FDCWD, to);
}
