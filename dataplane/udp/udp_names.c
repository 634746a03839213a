/* SPDX-License-Identifier: Apache-2.0
 *
 * Peers' host names. Each name has a thread that resolves it again and again, so a name that is
 * missing or slow delays neither a worker nor another name, and a changed address is followed. A
 * failed lookup keeps the last address. getaddrinfo cannot be cancelled, so the threads are never
 * joined: a thread that finds its name without users frees it and ends. The lock is never held
 * during a lookup.
 */
#include <netdb.h>
#include <pthread.h>
#include <signal.h>
#include <stdlib.h>
#include <unistd.h>

#include "udp.h"

#define NAME_RETRY_SECONDS   1u
#define NAME_REFRESH_SECONDS 5u

static pthread_mutex_t names_lock = PTHREAD_MUTEX_INITIALIZER;
static struct udp_name *names;
static cpu_set_t names_cpus; /* empty: not known */

/* Of several addresses the lowest, so that all nodes choose the same one. */
int udp_name_resolve(const char *text, uint32_t *ret_ipv4)
{
    const struct addrinfo hints = {.ai_family = AF_INET, .ai_socktype = SOCK_DGRAM};
    struct addrinfo *found;
    uint32_t lowest = UINT32_MAX;
    int rc = getaddrinfo(text, NULL, &hints, &found);
    if (rc != 0)
        return rc;
    for (const struct addrinfo *one = found; one; one = one->ai_next) {
        uint32_t ipv4 = ntohl(((const struct sockaddr_in *)one->ai_addr)->sin_addr.s_addr);
        if (ipv4 != 0 && ipv4 >> 28 < 14 && ipv4 < lowest) /* not any, multicast or broadcast */
            lowest = ipv4;
    }
    freeaddrinfo(found);
    if (lowest == UINT32_MAX)
        return EAI_NODATA;
    *ret_ipv4 = lowest;
    return 0;
}

static bool name_free_if_unused(struct udp_name *name)
{
    pthread_mutex_lock(&names_lock);
    bool unused = name->users == 0;
    if (unused) {
        struct udp_name **link = &names;
        while (*link != name)
            link = &(*link)->next;
        *link = name->next;
        free(name);
    }
    pthread_mutex_unlock(&names_lock);
    return unused;
}

static void *name_run(void *context)
{
    struct udp_name *name = context;
    do {
        uint32_t ipv4 = 0;
        bool resolved = udp_name_resolve(name->text, &ipv4) == 0;
        if (resolved)
            atomic_store(&name->ipv4, ipv4);
        atomic_store(&name->tried, true);
        sleep(resolved ? NAME_REFRESH_SECONDS : NAME_RETRY_SECONDS);
    } while (!name_free_if_unused(name));
    return NULL;
}

void udp_names_prepare(void)
{
    pthread_mutex_lock(&names_lock);
    if (CPU_COUNT(&names_cpus) == 0)
        (void)sched_getaffinity(0, sizeof(names_cpus), &names_cpus);
    pthread_mutex_unlock(&names_lock);
}

/* Under the lock, which keeps the new thread from ending. */
static struct udp_name *name_start(const char *text)
{
    size_t bytes = strlen(text) + 1;
    struct udp_name *name = calloc(1, sizeof(*name) + bytes);
    if (!name)
        return NULL;
    memcpy(name->text, text, bytes);
    pthread_t thread;
    sigset_t all, before;
    sigfillset(&all);
    pthread_sigmask(SIG_BLOCK, &all, &before); /* the thread inherits the mask */
    int rc = pthread_create(&thread, NULL, name_run, name);
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    if (rc != 0) {
        free(name);
        return NULL;
    }
    (void)pthread_setaffinity_np(thread, sizeof(names_cpus), &names_cpus);
    pthread_detach(thread);
    name->next = names;
    names = name;
    return name;
}

struct udp_name *udp_name_follow(const char *text)
{
    pthread_mutex_lock(&names_lock);
    struct udp_name *name = names;
    while (name && strcmp(name->text, text) != 0)
        name = name->next;
    if (!name)
        name = name_start(text);
    if (name)
        name->users++;
    pthread_mutex_unlock(&names_lock);
    return name;
}

void udp_name_release(struct udp_name *name)
{
    pthread_mutex_lock(&names_lock);
    name->users--;
    pthread_mutex_unlock(&names_lock);
}
