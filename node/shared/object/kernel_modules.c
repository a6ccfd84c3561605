/* Lists the kernel modules that a node needs. tests/kernel checks that Debian's kernel loads no others. */
#include "node/shared/object/kernel_modules.h"

#include <string.h>

#include "base/attr.h"

const struct kernel_module kernel_modules[] = {
    { "overlay", "the file systems of containers" },
    { "veth", "the networks of containers" },
    { "bridge", "the networks of containers" },
    { "sch_ingress", "the filter on the ports of containers" },
    { "cls_bpf", "the filter on the ports of containers" },
    { "tun", "encrypted networks" },
    { "vxlan", "unencrypted networks" },
    { "nf_tables", "the firewall rules" },
    { "nft_ct", "the firewall rules" },
    { "nft_reject_inet", "the firewall rules" },
    { "nft_fib_inet", "published ports" },
    { "nft_chain_nat", "published ports" },
    { "nft_nat", "published ports" },
    { "nft_socket", "published ports of programs that listen only on their host name" },
    { "nft_masq", "connections from containers to the outside" },
    { "nft_numgen", "load balancing" },
    { "nf_conntrack_netlink", "moving connections away from a task that stops" },
    { "tcp_diag", "noticing that a task listens on its ports" },
    { "loop", "mirrored volumes" },
    { "fuse", "mirrored volumes" },
    { "ext4", "mirrored volumes" },
};
const size_t kernel_module_count = ARRAY_LEN(kernel_modules);

const struct kernel_module *kernel_module_named(const char *name)
{
    for (size_t i = 0; i < kernel_module_count; i++)
        if (strcmp(kernel_modules[i].name, name) == 0)
            return &kernel_modules[i];
    return NULL;
}

/* "kernel/fs/fuse/fuse.ko.xz: DEPENDENCIES" has the name "fuse". */
static struct slice name_in_line(struct slice line)
{
    size_t start = 0, end = 0;

    for (; end < line.len && line.ptr[end] != '.'; end++)
        if (line.ptr[end] == '/')
            start = end + 1;
    return slice_of(line.ptr + start, end - start);
}

bool kernel_module_is_listed(struct slice index, const char *name)
{
    for (size_t at = 0; at < index.len;) {
        const uint8_t *line = index.ptr + at, *end = memchr(line, '\n', index.len - at);
        size_t len = end == NULL ? index.len - at : (size_t)(end - line);

        if (slice_equal(name_in_line(slice_of(line, len)), slice_of_str(name)))
            return true;
        at += len + 1;
    }
    return false;
}
