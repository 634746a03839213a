/* SPDX-License-Identifier: Apache-2.0
 *
 * Many sessions on one caller. Include leat/leat.hpp.
 */
#ifndef LEAT_CPP_SESSIONS_HPP
#define LEAT_CPP_SESSIONS_HPP

#include "leat/cpp/callers.hpp"

namespace leat
{

/** As leat_session_options. Zeros and empty strings are the defaults. */
struct SessionOptions {
    std::string label;
    Duration session_timeout{};
    std::string user, password;
    std::uint64_t context = 0; /**< the program's own value, such as an index */
};

/** Names one of many Sessions. Both fields are 0 for none. */
struct Session {
    std::int64_t handle = 0;
    std::uint64_t context = 0; /**< that of its options */
};

/** Up to 4,096 sessions with a service, which share one connection and one poll. Bytes that it
 * gives are valid until its next open, call, query or poll. It needs libleat-service 0.6. */
class Sessions
{
  public:
    /** Begins without a session. The options hold for each, as LEAT_CALLER_SESSIONS says. */
    explicit Sessions(const std::string &name, const CallerOptions &given = {})
        : caller_(detail::open_caller(name, given, LEAT_CALLER_SESSIONS, nullptr))
    {
    }
    /** Waits until the service has seen a new session. Also gives the id by which it knows it. */
    std::pair<Session, std::uint64_t> open(const SessionOptions &given = {})
    {
        leat_reply reply{};
        std::int64_t handle = add(given, &reply);
        if (handle < 0)
            throw Error(static_cast<int>(handle), detail::bytes(reply.data, reply.length));
        return {{handle, given.context}, reply.number};
    }
    /** Starts an open, which ends with LEAT_REPLY_OPENED or LEAT_REPLY_CLOSED. None: poll and try
     * again. */
    [[nodiscard]] std::optional<Session> start_open(const SessionOptions &given = {})
    {
        std::int64_t handle = add(given, nullptr);
        if (handle == LEAT_EAGAIN)
            return std::nullopt;
        return Session{detail::check(handle), given.context};
    }
    /** As Caller::call. While the session is paused, it waits for another thread to resume it. */
    Bytes call(Session session, Bytes command, std::uint64_t deadline_ns = 0) &
    {
        return detail::ask(get(), session.handle, 0, command, deadline_ns);
    }
    /** As Caller::query, with the login of that session, or for none with the handle's. */
    Bytes query(Session session, Bytes request) &
    {
        return detail::ask(get(), session.handle, LEAT_REQUEST_QUERY, request, 0);
    }
    /** As Caller::offer. There is no room until the session is open. */
    [[nodiscard]] std::optional<std::uint64_t> offer(Session session, Bytes command,
                                                     std::uint64_t deadline_ns = 0)
    {
        return detail::start(get(), session.handle, 0, command, deadline_ns);
    }
    /** As Caller::offer_query. Queries are numbered for the whole handle. */
    [[nodiscard]] std::optional<std::uint64_t> offer_query(Session session, Bytes request)
    {
        return detail::start(get(), session.handle, LEAT_REQUEST_QUERY, request, 0);
    }
    /** As Caller::poll, but `take` gets a Session and a Reply. An answer and a change of the
     * connection have no session. It throws if the whole handle has failed. */
    template <class Take> int poll(Take &&take, Duration timeout = {})
    {
        leat_session_reply whole{};
        return detail::poll_replies(
            whole.base,
            [&](std::uint64_t ns) { return leat_caller_poll_sessions(get(), &whole, 1, ns); },
            [&](const Reply &reply) { take(Session{whole.handle, whole.context}, reply); },
            timeout);
    }
    /** For a session whose consumer is slow. See LEAT_REQUEST_PAUSE. */
    void pause(Session session)
    {
        control(session, LEAT_REQUEST_PAUSE);
    }
    /** Ends a pause. */
    void resume(Session session)
    {
        control(session, LEAT_REQUEST_CONTINUE);
    }
    /** Closes a session behind its calls. Their replies and LEAT_REPLY_CLOSED follow. */
    void close(Session session)
    {
        control(session, LEAT_REQUEST_CLOSE);
    }
    /** The handle for the C functions, such as leat_caller_fd. This object still owns it. */
    leat_caller *get() const
    {
        return caller_.get();
    }

  private:
    std::int64_t add(const SessionOptions &given, leat_reply *reply)
    {
        const leat_session_options options = {sizeof(options),
                                              0,
                                              given.label.c_str(),
                                              detail::ns(given.session_timeout),
                                              detail::or_null(given.user),
                                              detail::or_null(given.password),
                                              given.context};
        return leat_caller_add(get(), &options, reply);
    }
    void control(Session session, std::uint32_t flag)
    {
        detail::check(detail::submit(get(), session.handle, flag, {}, 0, nullptr));
    }

    detail::CallerPointer caller_;
};

} // namespace leat

#endif
