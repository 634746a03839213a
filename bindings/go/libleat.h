/* SPDX-License-Identifier: Apache-2.0
 *
 * libleat's headers for cgo.
 */
#if __has_include(<leat/bookmark.h>) && __has_include(<leat/output.h>)
#include <leat/admin.h>
#include <leat/bulk.h>
#include <leat/caller.h>
#include <leat/output.h>
#include <leat/server.h>
#else
#error                                                                                             \
    "leat needs libleat 0.6 or later. Install Leat's Debian package libleat-dev, or run `sudo ninja -C build install` in Leat's source. For another prefix, set CGO_CFLAGS and CGO_LDFLAGS."
#endif

#include <poll.h>
#include <stdlib.h>
