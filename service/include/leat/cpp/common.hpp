/* SPDX-License-Identifier: Apache-2.0
 *
 * Errors, and what the other parts share. Include leat/leat.hpp.
 */
#ifndef LEAT_CPP_COMMON_HPP
#define LEAT_CPP_COMMON_HPP

#include <array>
#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>
#include <stdexcept>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>

/* Some of the functions have the name of a struct. */
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wshadow"
#include "leat/caller.h"
#include "leat/leat.h"
#include "leat/server.h"
#pragma GCC diagnostic pop

namespace leat
{

/** Bytes that belong to someone else. They need not be text. */
using Bytes = std::string_view;
using Duration = std::chrono::nanoseconds;

/** Bytes that keep themselves alive. A temporary reader or caller gives these. As with a
 * std::string, a plain Bytes that is made from them does not keep them alive. */
class OwnedBytes : public Bytes
{
  public:
    OwnedBytes() = default;
    /** Copies the bytes. */
    template <class Text, class = std::enable_if_t<std::is_convertible_v<const Text &, Bytes>>>
    OwnedBytes(const Text &text) : owner_(std::make_shared<const std::string>(Bytes(text)))
    {
        Bytes::operator=(*owner_);
    }
    /** As Bytes::substr, and the part keeps the bytes alive too. */
    OwnedBytes substr(size_type at = 0, size_type count = npos) const
    {
        OwnedBytes part = *this;
        part.Bytes::operator=(Bytes::substr(at, count));
        return part;
    }

  private:
    std::shared_ptr<const std::string> owner_;
};

/** Nothing has changed, unless the error is an OutcomeUnknown or a Rejected. */
class Error : public std::runtime_error
{
  public:
    /** what() is `why`, or else libleat's sentence for the code. */
    explicit Error(int code, Bytes why = {})
        : std::runtime_error(why.empty() ? std::string(leat_error_text(code)) : std::string(why)),
          code_(code)
    {
    }
    /** An enum leat_error. */
    int code() const noexcept
    {
        return code_;
    }

  private:
    int code_;
};

/** The append or the call may have been applied. */
struct OutcomeUnknown : Error {
    using Error::Error;
};

/** The service has rejected the call or the query, and what() is its reason. */
struct Rejected : Error {
    using Error::Error;
};

namespace detail
{

using Explanation = std::array<char, 512>;

inline std::uint64_t ns(Duration span)
{
    return span.count() > 0 ? static_cast<std::uint64_t>(span.count()) : 0;
}

inline const char *or_null(const std::string &text)
{
    return text.empty() ? nullptr : text.c_str();
}

inline Bytes bytes(const void *data, std::size_t length)
{
    return {static_cast<const char *>(data), length};
}

inline std::optional<Bytes> key(const void *data, std::size_t length)
{
    return data ? std::optional(bytes(data, length)) : std::nullopt;
}

/* An empty view may have no pointer, which C takes for no key. */
inline const void *key_pointer(const std::optional<Bytes> &key)
{
    return !key ? nullptr : key->data() ? key->data() : "";
}

template <class Number> Number check(Number rc, const char *why = "")
{
    if (rc < 0)
        throw Error(static_cast<int>(rc), why);
    return rc;
}

inline void check_append(int error)
{
    if (leat_outcome(error) == LEAT_END_UNKNOWN)
        throw OutcomeUnknown(error);
    check(error);
}

inline void check_reply(int error, bool was_sent, Bytes why)
{
    if (error == LEAT_EREJECTED)
        throw Rejected(error, why);
    if (was_sent && (error == LEAT_EDEADLINE || error == LEAT_ENOSESSION))
        throw OutcomeUnknown(error, why);
    if (error != LEAT_OK)
        throw Error(error, why);
}

struct Connection {
    leat_client *client = nullptr;
    std::string socket;
    std::uint64_t timeout_ns = 0;

    Connection() = default;
    Connection(const Connection &) = delete;
    Connection &operator=(const Connection &) = delete;
    ~Connection()
    {
        leat_close(client, timeout_ns, nullptr, 0);
    }
};

template <auto close> struct Closer {
    template <class Handle> void operator()(Handle *handle) const
    {
        close(handle);
    }
};

} // namespace detail

} // namespace leat

#endif
