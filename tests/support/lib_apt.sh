# Lets apt download from one suite of this machine's Debian mirror. apt checks the signatures; it keeps its lists
# apart, and installs nothing.
# shellcheck shell=bash
apt_of_suite() { # SUITE ARCHITECTURE: works in the current folder, and sets `apt` to the options for apt-get and apt-cache
    local site
    mkdir -p lists/partial
    # shellcheck disable=SC2016 # apt expands
    site=$(apt-get indextargets --format '$(SITE)' 'Label: Debian' | sed -n 1p)
    echo "deb [arch=$2 signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] ${site:?apt has no Debian mirror} $1 main" >sources.list
    apt=(-qq -o "Dir::State::lists=$PWD/lists" -o "Dir::Cache=$PWD" -o "Dir::Etc::sourcelist=$PWD/sources.list"
        -o Dir::Etc::sourceparts=- -o Dir::State::status=/dev/null -o Acquire::Languages=none -o APT::Sandbox::User=root)
    apt-get "${apt[@]}" update --error-on=any >&2
}
