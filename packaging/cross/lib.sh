# An apt with this machine's Debian mirrors and a state of its own, which installs nothing.
# shellcheck shell=bash

# shellcheck disable=SC2016 # apt expands
own_apt() { # DIR deb|deb-src ARCHITECTURE: later calls of apt-get use it
    mkdir -p "$1"/{lists,archives}/partial
    apt-get indextargets --no-release-info --format '$(REPO_URI) $(RELEASE) $(COMPONENT)' |
        sed -n "/ $(. /etc/os-release && echo "$VERSION_CODENAME")\(-security\)\? main\$/s/^/$2 /p" | sort -u >"$1/sources.list"
    touch "$1/status"
    cat >"$1/apt.conf" <<CONF
APT { Architecture "$3"; Architectures "$3"; Install-Recommends "false"; Sandbox::User "root"; };
Dir { State::lists "$1/lists"; State::status "$1/status"; Cache "$1"; Etc::sourcelist "$1/sources.list"; Etc::sourceparts "-"; };
Acquire::Languages "none";
CONF
    export APT_CONFIG=$1/apt.conf
    apt-get update -qq --error-on=any
}
