/* SPDX-License-Identifier: Apache-2.0
 *
 * Progress of a topic's creation or growth, for the tools.
 */
#ifndef LEAT_CLIENT_PROGRESS_H
#define LEAT_CLIENT_PROGRESS_H

#include <stdint.h>

/* This thread's later changes of topics call `tell` whenever one more partition takes appends. */
void client_topic_watch(void (*tell)(uint32_t ready, uint32_t partitions));

#endif
