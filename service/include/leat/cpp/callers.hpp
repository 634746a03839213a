/* SPDX-License-Identifier: Apache-2.0
 *
 * Calls and queries. Include leat/leat.hpp.
 */
#ifndef LEAT_CPP_CALLERS_HPP
#define LEAT_CPP_CALLERS_HPP

#include "leat/cpp/common.hpp"

namespace leat
{

/** As leat_caller_remote_options. Zeros and empty strings are the defaults. */
struct CallerOptions {
    std::string socket, label;
    std::uint32_t flags = 0; /**< a set of enum leat_caller_flag */
    Duration timeout{}, session_timeout{}, spin{};
    std::uint32_t in_flight_max = 0;
    std::string gateways, user, password, ca_file;
};

/** A reply, an answer, an event or a change of the connection, as `kind` says. */
struct Reply {
    leat_reply_kind kind;
    int error;
    std::uint64_t number, offset;
    Bytes value; /**< the data, or the reason for the error */
    std::optional<Bytes> key;
};

namespace detail
{

using CallerPointer = std::unique_ptr<leat_caller, Closer<leat_caller_close>>;

inline CallerPointer open_caller(const std::string &name, const CallerOptions &given,
                                 std::uint32_t flags, std::uint64_t *ret_session)
{
    Explanation why{};
    leat_caller *caller = nullptr;
    const leat_caller_remote_options options = {
        {sizeof(options), given.flags | flags, or_null(given.socket), name.c_str(),
         given.label.c_str(), ns(given.timeout), ns(given.session_timeout), ns(given.spin),
         given.in_flight_max, 0, why.data(), why.size()},
        or_null(given.gateways),
        or_null(given.user),
        or_null(given.password),
        or_null(given.ca_file)};
    check(leat_caller_open(&options.base, &caller, ret_session), why.data());
    return CallerPointer(caller);
}

/* The handle is that of leat_caller_add, or 0. */
inline std::int64_t submit(leat_caller *caller, std::int64_t handle, std::uint32_t flags,
                           Bytes data, std::uint64_t deadline_ns, leat_reply *reply)
{
    leat_session_request request = {
        /* NOLINTNEXTLINE(bugprone-suspicious-stringview-data-usage): the size follows */
        {sizeof(leat_request), flags, data.data(), data.size(), deadline_ns},
        handle};
    if (handle != 0)
        request.base.size = sizeof(request);
    return leat_caller_submit(caller, &request.base, reply);
}

inline Bytes ask(leat_caller *caller, std::int64_t handle, std::uint32_t flags, Bytes data,
                 std::uint64_t deadline_ns)
{
    leat_reply reply{};
    (void)submit(caller, handle, flags, data, deadline_ns, &reply);
    const Bytes value = bytes(reply.data, reply.length);
    check_reply(reply.error, flags == 0 && reply.number != 0, value);
    return value;
}

inline std::optional<std::uint64_t> start(leat_caller *caller, std::int64_t handle,
                                          std::uint32_t flags, Bytes data,
                                          std::uint64_t deadline_ns)
{
    std::int64_t number = submit(caller, handle, flags, data, deadline_ns, nullptr);
    if (number == LEAT_EAGAIN)
        return std::nullopt;
    return static_cast<std::uint64_t>(check(number));
}

/* `fetch` polls for one reply into `reply`, so that an exception from `take` loses none. */
template <class Fetch, class Take>
int poll_replies(const leat_reply &reply, Fetch &&fetch, Take &&take, Duration timeout)
{
    int count = 0;
    for (; count < 64; count++) {
        int rc = fetch(count == 0 ? ns(timeout) : 0);
        const Bytes value = bytes(reply.data, reply.length);
        if (rc < 0 && count == 0)
            throw Error(rc, rc == LEAT_ENOSESSION ? value : Bytes{});
        if (rc <= 0)
            break;
        take(Reply{static_cast<leat_reply_kind>(reply.kind), reply.error, reply.number,
                   reply.offset, value, key(reply.key, reply.key_length)});
    }
    return count;
}

} // namespace detail

/** One session with a service. Bytes that it gives are valid until its next call, query or poll. */
class Caller
{
  public:
    /** Opens a session, and waits until the service has seen it. See leat_caller_open. */
    explicit Caller(const std::string &name, const CallerOptions &given = {})
    {
        caller_ = detail::open_caller(name, given, 0, &session_);
    }
    /** Waits for the reply, or throws Rejected, OutcomeUnknown or another Error. A call that
     * reaches the log after `deadline_ns` is rejected. */
    Bytes call(Bytes command, std::uint64_t deadline_ns = 0) &
    {
        return detail::ask(get(), 0, 0, command, deadline_ns);
    }
    /** A temporary caller gives a copy of the reply. */
    OwnedBytes call(Bytes command, std::uint64_t deadline_ns = 0) &&
    {
        return copy_ = call(command, deadline_ns);
    }
    /** Reads the state, and appends nothing. */
    Bytes query(Bytes request) &
    {
        return detail::ask(get(), 0, LEAT_REQUEST_QUERY, request, 0);
    }
    /** A temporary caller gives a copy of the answer. */
    OwnedBytes query(Bytes request) &&
    {
        return copy_ = query(request);
    }
    /** Starts a call, and returns its number. None: poll and try again. */
    [[nodiscard]] std::optional<std::uint64_t> offer(Bytes command, std::uint64_t deadline_ns = 0)
    {
        return detail::start(get(), 0, 0, command, deadline_ns);
    }
    /** Starts a query, as offer() starts a call. */
    [[nodiscard]] std::optional<std::uint64_t> offer_query(Bytes request)
    {
        return detail::start(get(), 0, LEAT_REQUEST_QUERY, request, 0);
    }
    /** Gives up to 64 of leat::Reply to `take`, which may offer, and waits up to `timeout` for the
     * first. Returns how many. It throws once the session has ended and all are taken. */
    template <class Take> int poll(Take &&take, Duration timeout = {})
    {
        leat_reply reply{};
        auto fetch = [&](std::uint64_t ns) { return leat_caller_poll(get(), &reply, 1, ns); };
        return detail::poll_replies(reply, fetch, take, timeout);
    }
    /** The number by which the service knows this session. */
    std::uint64_t session() const
    {
        return session_;
    }
    /** The handle for the C functions. This object still owns it. */
    leat_caller *get() const
    {
        return caller_.get();
    }

  private:
    detail::CallerPointer caller_;
    std::uint64_t session_ = 0;
    OwnedBytes copy_; /* so that a view of std::move(caller).call() lasts as long as any other */
};

} // namespace leat

#endif
