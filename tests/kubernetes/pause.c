/* SPDX-License-Identifier: Apache-2.0 */
#include <signal.h>
#include <stddef.h>

/* Process 1 of a pod's sandbox, for a Kubernetes that can pull no image: waits for SIGTERM. */
int main(void)
{
    sigset_t end;
    int number;
    signal(SIGCHLD, SIG_IGN);
    sigemptyset(&end);
    sigaddset(&end, SIGTERM);
    sigprocmask(SIG_BLOCK, &end, NULL);
    return sigwait(&end, &number);
}
