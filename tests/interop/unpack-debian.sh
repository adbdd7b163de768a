#!/usr/bin/env bash
# Unpacks Debian packages and all their dependencies into a directory, replacing its contents.
#
# Usage: unpack-debian.sh DIRECTORY PACKAGE…
#
# Nothing is installed and no maintainer script runs, so no service, cron job or user is added. APT
# gets a state of its own, and therefore needs no root.
set -euo pipefail
root=${1:?}
shift

state=$(mktemp -d)
trap 'rm -rf "$state"' EXIT
mkdir -p "$state"/{lists,archives}/partial
: >"$state/status"
apt=(apt-get -qq -o Dir::State::lists="$state/lists" -o Dir::State::status="$state/status"
    -o Dir::Cache="$state" -o Debug::NoLocking=true -o APT::Sandbox::User="$(id -un)")

echo "unpacking $* from Debian" >&2
"${apt[@]}" update
"${apt[@]}" install --yes --download-only --no-install-recommends "$@" >&2

rm -rf "$root"
mkdir -p "$root"
for package in "$state"/archives/*.deb; do dpkg-deb --extract "$package" "$root"; done
