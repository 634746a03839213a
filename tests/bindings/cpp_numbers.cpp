/* SPDX-License-Identifier: Apache-2.0
 *
 * A service whose snapshot has known numbers. With UNMARKED, it stores them as release 0.5.0 did:
 * in the global locale, and without a mark. Usage: cpp_numbers SERVICE C|en|de LAYOUT write|read.
 *
 * A writer makes one call, prints "ready", and serves until SIGTERM. A reader prints what it has
 * made of the newest snapshot: "right", "wrong" or "refused".
 */
#include <csignal>
#include <iomanip>
#include <iostream>
#include <leat/cpp/common.hpp>
#include <sstream>
#include <thread>

#ifdef UNMARKED
#define LEAT_SERVER_MARKS_SNAPSHOTS 0u
#define CHOOSE_LOCALE(file)         (file).imbue(std::locale())
#else
#define CHOOSE_LOCALE(file) (void)(file)
#endif
#include <leat/leat.hpp>

/* As in en_US or de_DE, which need not be installed. */
class Grouping : public std::numpunct<char>
{
  public:
    explicit Grouping(bool is_german) : is_german_(is_german)
    {
    }

  private:
    char do_decimal_point() const override
    {
        return is_german_ ? ',' : '.';
    }
    char do_thousands_sep() const override
    {
        return is_german_ ? '.' : ',';
    }
    std::string do_grouping() const override
    {
        return "\3";
    }

    bool is_german_;
};

static std::string layout;

template <class Number> static bool reads(std::istream &file, Number expected)
{
    Number value{};
    file >> value;
    return value == expected;
}

struct Numbers : leat::Service {
    void apply(leat::Bytes, leat::Context &) override
    {
        has_applied = true; /* so the process has not started from the newest snapshot */
    }
    void snapshot(std::ostream &file) const override
    {
        CHOOSE_LOCALE(file);
        std::ostringstream own;
        own << 123456 << ' ' << 1.5;
        if (layout == "integer")
            file << 123456;
        else if (layout == "fraction")
            file << 1.5;
        else if (layout == "commas")
            file << 1 << ',' << 234 << ',' << 123.456;
        else if (layout == "own")
            file << 7 << ' ' << own.str();
        else
            file << 123456 << ' ' << 123.456 << ' ' << 123456.0 << std::setw(12) << -1.5e-9 << ' '
                 << std::fixed << 1234.5L;
    }
    void restore(std::istream &file) override
    {
        CHOOSE_LOCALE(file);
        if (layout == "integer")
            is_right = reads(file, 123456);
        else if (layout == "fraction")
            is_right = reads(file, 1.5);
        else if (layout == "commas")
            is_right = reads(file, 1) && reads(file, ',') && reads(file, 234) && reads(file, ',') &&
                       reads(file, 123.456);
        else if (layout == "own")
            is_right = reads(file, 7) && reads(file, 123456) && reads(file, 1.5);
        else
            is_right = reads(file, 123456) && reads(file, 123.456) && reads(file, 123456.0) &&
                       reads(file, -1.5e-9) && reads(file, 1234.5L);
    }

    bool is_right = false, has_applied = false;
};

static leat_server *running;
static const Numbers *newest;

int main(int argc, char **argv) /* NOLINT(bugprone-exception-escape): that fails the test */
{
    if (argc != 5)
        return 2;
    const std::string name = argv[1], locale = argv[2];
    const bool is_writer = argv[4] == std::string("write");
    layout = argv[3];
    if (locale != "C")
        std::locale::global(std::locale(std::locale::classic(), new Grouping(locale == "de")));
    leat::Server<Numbers> server(name, {}, [] {
        auto made = std::make_unique<Numbers>();
        newest = made.get();
        return made;
    });
    running = server.get();
    std::signal(SIGTERM, [](int) { (void)leat_server_ask(running, LEAT_ASK_STOP, 0, 0); });
    std::thread caller([&] {
        if (is_writer) {
            leat::Caller(name).call("");
            std::cout << "ready" << std::endl;
        }
    });
    server.run([&](leat_server_role role) {
        if (!is_writer && role != LEAT_SERVER_LOADING)
            server.stop();
    });
    caller.join();
    std::cout << (newest->has_applied ? "refused" : newest->is_right ? "right" : "wrong") << '\n';
}
