# shellcheck shell=bash
# For scripts that copy a program's libraries into a root file system. A newer compiler may have put its own
# libstdc++ first in the linker's cache, in a folder that the root's loader does not search.
ldd() { LD_LIBRARY_PATH=${LD_LIBRARY_PATH:+$LD_LIBRARY_PATH:}/lib/$(uname -m)-linux-gnu command ldd "$@"; }
