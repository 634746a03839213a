/* SPDX-License-Identifier: Apache-2.0
 *
 * The XDP program of an af_xdp port. It gives the node the IPv4 and ARP packets for its address,
 * and leaves all others to the kernel. DPDK's default program would take every packet.
 *
 * DPDK loads a program only from an object file. The file is built here in memory, because it holds
 * the node's address, and so that Leat needs no BPF compiler.
 *
 * Threads: the one that opens ports. Tests: tests/system/network/test_network.py.
 */
#include "port_dpdk.h"

#include <arpa/inet.h>
#include <elf.h>
#include <errno.h>
#include <net/if.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <bpf/bpf.h>
#include <bpf/btf.h>
#include <bpf/libbpf.h>
#include <xdp/libxdp.h>

#include "leat/error.h"

#define XDP_PROGRAM_NAME    "leat_filter"
#define XDP_DEFAULT_NAME    "xsk_def_prog" /* what DPDK loads through libxdp, as in release 0.1.0 */
#define XDP_DISPATCHER_NAME "xdp_dispatcher"
#define XDP_MAP_NAME        "xsks_map" /* DPDK puts its sockets into the map of this name */
#define XDP_CODE_MAX        32u
#define XDP_BTF_MAX         1024u
#define XDP_MAP_BYTES       32u /* its definition: four pointers */

/* Registers. CONTEXT and END are also a helper's first and third argument. */
enum { RESULT = 0, CONTEXT = 1, QUEUE = 2, END = 3, FRAME = 4, VALUE = 5, TYPE = 6 };

/* Offsets in an untagged frame. An ARP packet is the shortest that the node takes. */
enum { AT_TYPE = 12, AT_IP_TARGET = 30, AT_ARP_TARGET = 38 };

/* The instructions that jumps and the relocation refer to. */
enum { LINE_UNTAGGED = 12, LINE_ARP = 16, LINE_COMPARE = 18, LINE_MAP = 20, LINE_EXIT = 23 };

#define LOAD(size, to, from, at) {BPF_LDX | BPF_MEM | (size), to, from, at, 0}
#define SET(to, value)           {BPF_ALU64 | BPF_MOV | BPF_K, to, 0, 0, value}
#define COPY(to, from)           {BPF_ALU64 | BPF_MOV | BPF_X, to, from, 0, 0}
#define ADD(to, value)           {BPF_ALU64 | BPF_ADD | BPF_K, to, 0, 0, value}
#define IF_NOT(line, what, value, target)                                                          \
    {BPF_JMP32 | BPF_JNE | BPF_K, what, 0, (target) - (line) - 1, (int32_t)(value)}
#define IF_SHORT(line) {BPF_JMP | BPF_JGT | BPF_X, VALUE, END, LINE_EXIT - (line) - 1, 0}

enum {
    SECTION_NAMES = 1,
    SECTION_CODE,
    SECTION_RELOCATION,
    SECTION_MAPS,
    SECTION_BTF,
    SECTION_SYMBOLS,
    SECTION_COUNT
};
enum { SYMBOL_PROGRAM = 1, SYMBOL_MAP, SYMBOL_COUNT };

static const char xdp_names[] =
    "\0.strtab\0xdp\0.relxdp\0.maps\0.BTF\0.symtab\0" XDP_PROGRAM_NAME "\0" XDP_MAP_NAME;

struct xdp_file {
    Elf64_Ehdr header;
    Elf64_Shdr sections[SECTION_COUNT];
    Elf64_Sym symbols[SYMBOL_COUNT];
    Elf64_Rel relocation;
    struct bpf_insn code[XDP_CODE_MAX];
    uint8_t map[XDP_MAP_BYTES];
    uint8_t btf[XDP_BTF_MAX];
    char names[sizeof(xdp_names)];
};

/* Returns the program's size in bytes. */
static size_t xdp_write_code(struct xdp_file *file, uint32_t ipv4)
{
    /* clang-format off */
    const struct bpf_insn code[] = {
        [0] = SET(RESULT, XDP_PASS),
        [1] = LOAD(BPF_W, FRAME, CONTEXT, offsetof(struct xdp_md, data)),
        [2] = LOAD(BPF_W, END, CONTEXT, offsetof(struct xdp_md, data_end)),
        [3] = COPY(VALUE, FRAME),
        [4] = ADD(VALUE, LEAT_NET_ARP_BYTES),
        [5] = IF_SHORT(5),
        [6] = LOAD(BPF_H, TYPE, FRAME, AT_TYPE),
        [7] = IF_NOT(7, TYPE, htons(RTE_ETHER_TYPE_VLAN), LINE_UNTAGGED),
        [8] = ADD(FRAME, LEAT_NET_TAG_BYTES),
        [9] = ADD(VALUE, LEAT_NET_TAG_BYTES),
        [10] = IF_SHORT(10),
        [11] = LOAD(BPF_H, TYPE, FRAME, AT_TYPE),
        [LINE_UNTAGGED] = LOAD(BPF_W, QUEUE, CONTEXT, offsetof(struct xdp_md, rx_queue_index)),
        [13] = IF_NOT(13, TYPE, htons(RTE_ETHER_TYPE_IPV4), LINE_ARP),
        [14] = LOAD(BPF_W, VALUE, FRAME, AT_IP_TARGET),
        [15] = {BPF_JMP | BPF_JA, 0, 0, LINE_COMPARE - 15 - 1, 0},
        [LINE_ARP] = IF_NOT(LINE_ARP, TYPE, htons(RTE_ETHER_TYPE_ARP), LINE_EXIT),
        [17] = LOAD(BPF_W, VALUE, FRAME, AT_ARP_TARGET),
        [LINE_COMPARE] = IF_NOT(LINE_COMPARE, VALUE, htonl(ipv4), LINE_EXIT),
        [19] = SET(END, XDP_PASS), /* if the queue has no socket */
        [LINE_MAP] = {BPF_LD | BPF_DW, CONTEXT, 0, 0, 0}, /* an immediate; takes two lines */
        [22] = {BPF_JMP | BPF_CALL, 0, 0, 0, BPF_FUNC_redirect_map},
        [LINE_EXIT] = {BPF_JMP | BPF_EXIT, 0, 0, 0, 0},
    };
    /* clang-format on */
    _Static_assert(sizeof(code) <= sizeof(file->code), "XDP_CODE_MAX");
    memcpy(file->code, code, sizeof(code));
    file->relocation =
        (Elf64_Rel){LINE_MAP * sizeof(code[0]), ELF64_R_INFO(SYMBOL_MAP, R_BPF_64_64)};
    return sizeof(code);
}

/* Describes the map as libbpf's __uint() does: each property is a pointer to an array of that many
 * elements. Returns the description's size in bytes, or 0. */
static size_t xdp_write_btf(struct xdp_file *file)
{
    static const char *const names[] = {"type", "max_entries", "key_size", "value_size"};
    static const uint32_t values[] = {BPF_MAP_TYPE_XSKMAP, PORT_QUEUES_MAX, 4, 4};
    int pointers[RTE_DIM(names)];
    uint32_t bytes = 0;
    struct btf *btf = btf__new_empty();
    if (btf == NULL)
        return 0;
    int integer = btf__add_int(btf, "int", sizeof(int), BTF_INT_SIGNED);
    for (size_t i = 0; i < RTE_DIM(names); i++)
        pointers[i] = btf__add_ptr(btf, btf__add_array(btf, integer, integer, values[i]));
    int definition = btf__add_struct(btf, NULL, XDP_MAP_BYTES);
    bool good = true; /* a failed call returns an id that the next one refuses */
    for (size_t i = 0; i < RTE_DIM(names); i++)
        good &= btf__add_field(btf, names[i], pointers[i], (uint32_t)i * 64, 0) == 0;
    int variable = btf__add_var(btf, XDP_MAP_NAME, BTF_VAR_GLOBAL_ALLOCATED, definition);
    good = good && btf__add_datasec(btf, ".maps", XDP_MAP_BYTES) > 0 &&
           btf__add_datasec_var_info(btf, variable, 0, XDP_MAP_BYTES) == 0;
    const void *raw = good ? btf__raw_data(btf, &bytes) : NULL;
    if (raw != NULL && bytes <= sizeof(file->btf))
        memcpy(file->btf, raw, bytes);
    else
        bytes = 0;
    btf__free(btf);
    return bytes;
}

static Elf64_Word xdp_name(const char *name)
{
    const char *found = memmem(xdp_names, sizeof(xdp_names), name, strlen(name) + 1);
    return (Elf64_Word)(found - xdp_names);
}

static Elf64_Shdr xdp_section(const char *name, Elf64_Word type, size_t offset, size_t bytes)
{
    return (Elf64_Shdr){.sh_name = xdp_name(name),
                        .sh_type = type,
                        .sh_offset = offset,
                        .sh_size = bytes,
                        .sh_addralign = 8};
}

static void xdp_write_elf(struct xdp_file *file, size_t code_bytes, size_t btf_bytes)
{
    Elf64_Shdr *sections = file->sections;
    file->header = (Elf64_Ehdr){
        .e_ident = {ELFMAG0, ELFMAG1, ELFMAG2, ELFMAG3, ELFCLASS64, ELFDATA2LSB, EV_CURRENT},
        .e_type = ET_REL,
        .e_machine = EM_BPF,
        .e_version = EV_CURRENT,
        .e_shoff = offsetof(struct xdp_file, sections),
        .e_ehsize = sizeof(Elf64_Ehdr),
        .e_shentsize = sizeof(Elf64_Shdr),
        .e_shnum = SECTION_COUNT,
        .e_shstrndx = SECTION_NAMES,
    };
    memcpy(file->names, xdp_names, sizeof(xdp_names));
    sections[SECTION_NAMES] =
        xdp_section(".strtab", SHT_STRTAB, offsetof(struct xdp_file, names), sizeof(xdp_names));
    sections[SECTION_CODE] =
        xdp_section("xdp", SHT_PROGBITS, offsetof(struct xdp_file, code), code_bytes);
    sections[SECTION_CODE].sh_flags = SHF_ALLOC | SHF_EXECINSTR;
    sections[SECTION_RELOCATION] =
        xdp_section(".relxdp", SHT_REL, offsetof(struct xdp_file, relocation), sizeof(Elf64_Rel));
    sections[SECTION_RELOCATION].sh_link = SECTION_SYMBOLS;
    sections[SECTION_RELOCATION].sh_info = SECTION_CODE;
    sections[SECTION_RELOCATION].sh_entsize = sizeof(Elf64_Rel);
    sections[SECTION_MAPS] =
        xdp_section(".maps", SHT_PROGBITS, offsetof(struct xdp_file, map), XDP_MAP_BYTES);
    sections[SECTION_BTF] =
        xdp_section(".BTF", SHT_PROGBITS, offsetof(struct xdp_file, btf), btf_bytes);
    sections[SECTION_SYMBOLS] = xdp_section(
        ".symtab", SHT_SYMTAB, offsetof(struct xdp_file, symbols), sizeof(file->symbols));
    sections[SECTION_SYMBOLS].sh_link = SECTION_NAMES;
    sections[SECTION_SYMBOLS].sh_info = SYMBOL_PROGRAM; /* the first global symbol */
    sections[SECTION_SYMBOLS].sh_entsize = sizeof(Elf64_Sym);
    file->symbols[SYMBOL_PROGRAM] = (Elf64_Sym){.st_name = xdp_name(XDP_PROGRAM_NAME),
                                                .st_info = ELF64_ST_INFO(STB_GLOBAL, STT_FUNC),
                                                .st_shndx = SECTION_CODE,
                                                .st_size = code_bytes};
    file->symbols[SYMBOL_MAP] = (Elf64_Sym){.st_name = xdp_name(XDP_MAP_NAME),
                                            .st_info = ELF64_ST_INFO(STB_GLOBAL, STT_OBJECT),
                                            .st_shndx = SECTION_MAPS,
                                            .st_size = XDP_MAP_BYTES};
}

/* Returns a descriptor, or -1 and errno. */
static int xdp_make_file(uint32_t ipv4)
{
    struct xdp_file file;
    memset(&file, 0, sizeof(file));
    size_t btf_bytes = xdp_write_btf(&file);
    if (btf_bytes == 0) {
        errno = ENOMEM;
        return -1;
    }
    xdp_write_elf(&file, xdp_write_code(&file, ipv4), btf_bytes);
    int fd = memfd_create(XDP_PROGRAM_NAME, MFD_CLOEXEC);
    if (fd >= 0 && write(fd, &file, sizeof(file)) != (ssize_t)sizeof(file)) {
        close(fd);
        errno = ENOMEM;
        return -1;
    }
    return fd;
}

/* An abstract socket's name belongs to the network namespace, and is free once its process ends. */
static bool xdp_claim(struct port_host *host, unsigned index)
{
    struct sockaddr_un name = {.sun_family = AF_UNIX};
    (void)snprintf(name.sun_path + 1, sizeof(name.sun_path) - 1, "leat-xdp-%u", index);
    host->xdp_claim = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
    return host->xdp_claim >= 0 &&
           bind(host->xdp_claim, (const struct sockaddr *)&name, sizeof(name)) == 0;
}

/* Where it can, libxdp attaches a dispatcher, which may run the programs of others too. */
static bool xdp_clear_dispatcher(unsigned index)
{
    struct xdp_multiprog *all = xdp_multiprog__get_from_ifindex((int)index);
    if (libxdp_get_error(all) != 0)
        return false;
    struct xdp_program *first = xdp_multiprog__next_prog(NULL, all);
    bool is_cleared = first != NULL && xdp_multiprog__program_count(all) == 1 &&
                      strcmp(xdp_program__name(first), XDP_DEFAULT_NAME) == 0 &&
                      xdp_multiprog__detach(all) == 0;
    xdp_multiprog__close(all);
    return is_cleared;
}

/* Detaches the program that a killed node left. False: the interface has another program. */
static bool xdp_clear(unsigned index)
{
    struct bpf_prog_info info = {0};
    uint32_t id = 0;
    uint32_t bytes = sizeof(info);
    if (bpf_xdp_query_id((int)index, 0, &id) != 0 || id == 0)
        return true;
    int fd = bpf_prog_get_fd_by_id(id);
    if (fd < 0)
        return false;
    (void)bpf_obj_get_info_by_fd(fd, &info, &bytes); /* a failure leaves the name empty */
    close(fd);
    if (strcmp(info.name, XDP_DISPATCHER_NAME) == 0)
        return xdp_clear_dispatcher(index);
    return (strcmp(info.name, XDP_PROGRAM_NAME) == 0 || strcmp(info.name, XDP_DEFAULT_NAME) == 0) &&
           bpf_xdp_detach((int)index, 0, NULL) == 0;
}

int port_xdp_open(struct port_host *host, uint32_t ipv4, int *ret_program_fd, char *error,
                  unsigned error_bytes)
{
    unsigned index = if_nametoindex(host->where);
    if (!xdp_claim(host, index))
        return port_error(error, error_bytes, host->where, NULL,
                          errno == EADDRINUSE
                              ? "another node uses af_xdp on it: give each node an interface"
                              : strerror(errno),
                          LEAT_EINUSE);
    if (!xdp_clear(index)) {
        (void)snprintf(error, error_bytes,
                       "%.15s has an XDP program that Leat cannot replace: if nothing needs it, "
                       "run `ip link set %.15s xdp off`",
                       host->where, host->where);
        return LEAT_EINUSE;
    }
    int fd = xdp_make_file(ipv4);
    if (fd < 0)
        return port_error(error, error_bytes, "building the XDP program", NULL, strerror(errno),
                          LEAT_ESYSTEM);
    *ret_program_fd = fd;
    return 0;
}
