#!/usr/bin/env bash
# index.sh DIR VERSION URL: adds to the release files in DIR what people need to get them from URL: the install
# script, the Homebrew formula, apt's lists and SHA256SUMS. SHOAL_SIGNING_KEY names the gpg key for apt's lists.
set -euo pipefail
version=$2 url=${3%/}
[[ $url =~ ^(https?|file)://[^\"\#\\]+$ ]] || { echo "index.sh: '$3' is no URL: give one like https://HOST/FOLDER" >&2; exit 2; }
cp "$(dirname "$0")/client/install.sh" "$1"
cd "$1"

sum() { sha256sum <"$1" | cut -d ' ' -f 1; }

formula() {
    cat <<RUBY
class Shoal < Formula
  desc "Client for clusters of machines that run containers"
  homepage "$url"
  version "$version"
  license "Apache-2.0"

RUBY
    for system in macos linux; do
        echo "  on_$system do"
        for processor in arm:aarch64 intel:x86_64; do
            file=shoal-client-$version-$system-${processor#*:}.tar.gz
            digest=$(sum "$file")
            printf '    on_%s do\n      url "%s"\n      sha256 "%s"\n    end\n' "${processor%:*}" "$url/$file" "$digest"
        done
        printf '  end\n\n'
    done
    cat <<RUBY
  def install
    prefix.install Dir["*"]
    (pkgshare/"releases").write "${url#file://}\n"
  end

  test do
    system bin/"shoal", "--version"
  end
end
RUBY
}

# A "flat repository" of sources.list(5), whose packages are the release files themselves.
apt_lists() { # SYSTEM
    local lists=apt/$1
    mkdir -p "$lists"
    for file in shoal_*~"$1"_*.deb; do
        dpkg-deb -f "$file" | grep .
        printf 'Filename: %s\nSize: %s\nSHA256: %s\n\n' "$file" "$(wc -c <"$file")" "$(sum "$file")"
    done >"$lists/Packages"
    printf 'Origin: Shoal\nSuite: %s/\nDate: %s\nSHA256:\n %s %s Packages\n' "$lists" "$(date -Ru)" \
        "$(sum "$lists/Packages")" "$(wc -c <"$lists/Packages")" >"$lists/Release"
    [ -z "${SHOAL_SIGNING_KEY:-}" ] || gpg --local-user "$SHOAL_SIGNING_KEY" --clearsign -o "$lists/InRelease" "$lists/Release"
}

formula >shoal.rb
rm -rf apt
apt_lists debian12
apt_lists debian13
if [ -n "${SHOAL_SIGNING_KEY:-}" ]; then
    gpg --export "$SHOAL_SIGNING_KEY" >apt/shoal.gpg
else
    echo "apt will refuse its lists until they are signed: SHOAL_SIGNING_KEY=KEY bash $0 $*"
fi
sha256sum install.sh shoal* >SHA256SUMS
