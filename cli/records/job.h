/* Runs a shell command for one record of a queue. */
#pragma once

#include <sys/types.h>

#include "cli/records/format.h"

struct records_job {
    pid_t pid;
    int fd; /* readable when the process has ended */
};

/* The commands get this umask, and not the stricter one of this program. */
void job_set_umask(mode_t mask);
/* The command reads the value from standard input, and finds the rest in variables. 0 or -errno. */
[[nodiscard]] int job_start(struct records_job *j, const char *command, const struct shown *record);
/* Returns the exit status as a shell shows it, or -1 if the command still runs after wait_ms. */
int job_wait(struct records_job *j, int wait_ms);
/* Ends a command that still runs, with its descendants: SIGTERM, and two seconds later SIGKILL. */
void job_stop(struct records_job *j);
