/* SPDX-License-Identifier: Apache-2.0
 *
 * Doorbells between the nodes of memif links. DPDK's driver only polls, so a sender wakes a
 * sleeping receiver itself (dataplane/doorbell.h). Each node has these files in memif_dir:
 *
 *   ID.bells    one page with the state word of each worker
 *   ID-W.bell   a FIFO for worker W, if the node's workers sleep
 *
 * A node creates its files before its links come up, and a peer opens them when a link comes up.
 * A peer whose page cannot be opened never rings: this node then polls in short sleeps.
 *
 * Threads: create and remove on open's thread, the rest on the worker.
 * Tests: tests/system/clients/test_block.py.
 */
#include "port_dpdk.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/assert.h"
#include "leat/error.h"

#define BELL_PATH_BYTES   (PORT_PATH_BYTES + 32u)
#define BELL_SWEEP_SLEEPS 64u
#define BELL_FILE_MODE    0666 /* less the umask, like the sockets beside them */

struct port_bell_page {
    uint32_t sleeper_count; /* the node's workers if they sleep, else 0 */
    struct {
        _Alignas(128) _Atomic uint32_t state;
    } workers[LEAT_WORKERS_MAX];
};

static const char *page_path(const struct port_host *host, uint32_t node_id, char *path)
{
    snprintf(path, BELL_PATH_BYTES, "%s/%u.bells", host->where, node_id);
    return path;
}

static const char *fifo_path(const struct port_host *host, uint32_t node_id, unsigned worker,
                             char *path)
{
    snprintf(path, BELL_PATH_BYTES, "%s/%u-%u.bell", host->where, node_id, worker);
    return path;
}

/* Closes `fd`. NULL: the file is missing or too short. */
static struct port_bell_page *page_map(int fd)
{
    struct stat status;
    void *page = MAP_FAILED;
    if (fd < 0)
        return NULL;
    if (fstat(fd, &status) == 0 && (size_t)status.st_size >= sizeof(struct port_bell_page))
        page = mmap(NULL, sizeof(struct port_bell_page), PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
    close(fd);
    return page == MAP_FAILED ? NULL : page;
}

/* For reading and writing, so that neither end waits for the other or gets SIGPIPE. */
static int fifo_open(const char *path)
{
    return open(path, O_RDWR | O_NONBLOCK | O_CLOEXEC | O_NOFOLLOW);
}

/* --- this node's doorbells */

void port_bell_remove(struct port_host *host)
{
    char path[BELL_PATH_BYTES];
    if (!host->bells)
        return;
    for (unsigned i = 0; i < host->bells->sleeper_count && i < LEAT_WORKERS_MAX; i++)
        unlink(fifo_path(host, host->node_id, i, path));
    unlink(page_path(host, host->node_id, path));
    munmap(host->bells, sizeof(*host->bells));
    host->bells = NULL;
}

static int bell_create_page(struct port_host *host, bool sleeps, char *path)
{
    const struct port_bell_page page = {.sleeper_count = sleeps ? host->worker_count : 0};
    unlink(page_path(host, host->node_id, path));
    int fd = open(path, O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC, BELL_FILE_MODE);
    /* Written, not only sized: a full disk must not show as SIGBUS later. */
    if (fd >= 0 && write(fd, &page, sizeof(page)) != (ssize_t)sizeof(page))
        errno = ENOSPC;
    host->bells = page_map(fd);
    return host->bells ? LEAT_OK : LEAT_ESYSTEM;
}

static int bell_create_fifos(const struct port_host *host, char *path)
{
    for (unsigned i = 0; i < host->bells->sleeper_count; i++) {
        unlink(fifo_path(host, host->node_id, i, path));
        if (mkfifo(path, BELL_FILE_MODE) != 0)
            return LEAT_ESYSTEM;
    }
    return LEAT_OK;
}

int port_bell_open(struct leat_port *port, char *error, unsigned error_bytes)
{
    struct port_host *host = port->host;
    char path[BELL_PATH_BYTES];
    int rc = LEAT_OK;
    if (!port_is_memif(port) || host->device_count == 0)
        return rc;
    if (port->worker == 0) {
        rc = bell_create_page(host, port->config.sleeps, path);
        rc = rc == LEAT_OK ? bell_create_fifos(host, path) : rc;
    }
    if (rc == LEAT_OK && port->config.sleeps) {
        port->bell.fd = fifo_open(fifo_path(host, host->node_id, port->worker, path));
        if (port->bell.fd >= 0)
            port->bell.state = &host->bells->workers[port->worker].state;
        else
            rc = LEAT_ESYSTEM;
    }
    return rc == LEAT_OK ? rc : port_error(error, error_bytes, path, NULL, strerror(errno), rc);
}

/* --- the peers' doorbells */

static void bell_disconnect(struct port_lane *lane)
{
    if (lane->bell.state)
        close(lane->bell.fd);
    if (lane->bells)
        munmap(lane->bells, sizeof(*lane->bells));
    lane->bell.state = NULL;
    lane->bells = NULL;
}

void port_bell_connect(struct leat_port *port, struct port_lane *lane)
{
    char path[BELL_PATH_BYTES];
    uint32_t node_id = port->config.peers[lane->device->peer].node_id;
    bell_disconnect(lane);
    lane->bells_of = atomic_load_explicit(&lane->device->connections, memory_order_acquire);
    lane->bells =
        page_map(open(page_path(port->host, node_id, path), O_RDWR | O_CLOEXEC | O_NOFOLLOW));
    uint32_t count = lane->bells ? lane->bells->sleeper_count : 0;
    if (count == 0 || count > LEAT_WORKERS_MAX)
        return;
    unsigned worker = port->worker % count; /* it polls the queue that this worker sends on */
    lane->bell.fd = fifo_open(fifo_path(port->host, node_id, worker, path));
    if (lane->bell.fd >= 0)
        lane->bell.state = &lane->bells->workers[worker].state;
}

void port_bell_close(struct leat_port *port)
{
    for (unsigned i = 0; i < port->device_count; i++)
        bell_disconnect(&port->lanes[i]);
    if (port->bell.state)
        close(port->bell.fd);
}

/* --- sleeping */

unsigned leat_port_wait_fds(const struct leat_port *port, int *fds, unsigned max)
{
    if (!port->udp && !port_is_memif(port)) {
        const struct port_sockets *sockets = &port->host->sockets;
        LEAT_ASSERT(sockets->count <= max);
        memcpy(fds, sockets->fds, sockets->count * sizeof(*fds));
        return sockets->count;
    }
    if ((!port->udp && !port->bell.state) || max == 0)
        return 0;
    fds[0] = port->udp ? port->udp->fd : port->bell.fd;
    return 1;
}

bool leat_port_wakes(const struct leat_port *port)
{
    if (port->udp)
        return !udp_has_unsent(port->udp);
    if (!port_is_memif(port))
        return port->host->sockets.count > 0 && port->lanes[port->active].queued == 0;
    for (unsigned i = 0; i < port->device_count; i++) {
        const struct port_lane *lane = &port->lanes[i];
        if (!port->bell.state || (lane->was_up && !lane->bells) || lane->queued > 0)
            return false;
    }
    return true;
}

bool leat_port_sleep_begin(struct leat_port *port, bool wake)
{
    uint64_t rings[8];
    if (port->udp) {
        port->udp->slept = true;
        return !udp_has_received(port->udp);
    }
    /* A ring's write may arrive after this read. It ends the next wait and is read after it. Bytes
     * that no ring accounts for are read too, now and then. */
    if (port->bell.state &&
        (port->bell_rings > 0 || ++port->bell_sleeps % BELL_SWEEP_SLEEPS == 0)) {
        ssize_t bytes = read(port->bell.fd, rings, sizeof(rings));
        unsigned count = bytes > 0 ? (unsigned)((size_t)bytes / sizeof(rings[0])) : 0;
        port->bell_rings -= count < port->bell_rings ? count : port->bell_rings;
    }
    return !port->may_hold_more &&
           (!wake || !port->bell.state || leat_doorbell_sleep_begin(&port->bell));
}

void leat_port_sleep_end(struct leat_port *port, bool wake)
{
    if (!wake || !port->bell.state || !leat_doorbell_sleep_end(&port->bell))
        return;
    port->bell_rings++;
    port->counters.rx_doorbells++;
}
