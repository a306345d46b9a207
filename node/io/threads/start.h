/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_IO_THREADS_START_H
#define COVEY_IO_THREADS_START_H

#include <pthread.h>
#include <stdint.h>

/* Starts a thread named "ROLE NUMBER", with all signals blocked. False: the system refuses it. */
bool io_thread_start(pthread_t *thread, const char *role, uint32_t number, void *(*run)(void *), void *arg);

#endif
