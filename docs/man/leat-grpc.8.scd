leat-grpc(8)

; SPDX-License-Identifier: Apache-2.0

# NAME

leat-grpc - call and query Leat's services over gRPC

# SYNOPSIS

*leat-grpc* [_OPTION_...]

*leat-grpc user* *add*|*remove*|*list*|*allow-anonymous* [_NAME_] [*--uid* _UID_] [_OPTION_...]

# DESCRIPTION

*leat-grpc* serves replicated services to callers on other hosts. Run one beside each node, as the
node's user. It has the methods Call, Query, Session and Sessions of leat.proto, which is installed
in share/leat under /usr or /usr/local. It also has gRPC's health service and server reflection,
which need no login. /usr/share/doc/leat/gateways/grpc.md has the guarantees, and links to the
limits.

*user* manages the users of all gateways. Each request has its login in the metadata
_authorization_, in HTTP's scheme Basic. In the method Sessions, each session may have its own. The
user's uid needs the right *invoke* on the service.

# OPTIONS

/usr/share/doc/leat/gateways/gateways.md describes *user* and the options of all gateways: *--config*,
*--socket*, *--tls-cert*, *--tls-key*, *--allow-insecure*, *--metrics*, *--max-connections*,
*--timeout-ms*, *--unhealthy-ms*, *--snapshot-bytes*, *--log-limit* and *--dir*.

*--listen* _ADDRESS_:_PORT_
	Where clients connect. The default is 127.0.0.1:50051. An address beyond loopback needs TLS and
	a user, or *--allow-insecure*.

*--max-sessions* _COUNT_
	The most sessions at this gateway, with those of unary calls. The default is 4096.

*--user-sessions* _COUNT_
	The most of them that one login may have. The default is 1024. The login may have twice as many
	connections, or 512 without this option.

*--user-calls* _COUNT_
	The most calls to one service that a login may have without a reply. Further calls wait, but
	each session may always have 16. The default is 8192. Lower it for a slow service, because
	other callers can wait behind that many calls.

*--max-services* _COUNT_
	The most services that are in use at a time. Each takes one of the node's clients. The default
	is 16.

*--client-memory* _BYTES_
	While the buffers of all connections take more, the largest is closed. The default is 1GiB.

# SIGNALS

SIGTERM and SIGINT end the streams of sessions at once, so that their callers resume at another
gateway. Unary requests get 2 seconds to end. SIGHUP reloads the certificate.

# EXIT STATUS

0 after SIGTERM or SIGINT, 2 for a wrong or refused option, and 1 for any other failure.

# SEE ALSO

*leat*(1), *leatd*(8), *leat-kafka*(8)
