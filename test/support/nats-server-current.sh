#!/usr/bin/env bash
# Prints the path of a current nats-server, for running the NATS tests against it:
#
#   NATS_SERVER=$(test/support/nats-server-current.sh) npx vitest run test/nats
#
# NATS_SERVER_CURRENT names a program that you already have. Otherwise, on Debian, the script unpacks the package of a
# newer suite (NATS_SERVER_SUITE, default: unstable) into the user's cache folder. It uses the mirror and keys that apt
# is configured with, keeps its package lists apart from the system's, and installs nothing.
set -euo pipefail

if [ -n "${NATS_SERVER_CURRENT:-}" ]; then
  echo "$NATS_SERVER_CURRENT"
  exit
fi

suite=${NATS_SERVER_SUITE:-unstable}
program=${XDG_CACHE_HOME:-$HOME/.cache}/fractal-tree/nats-server-$suite
keyring=/usr/share/keyrings/debian-archive-keyring.gpg

fail() {
  echo "cannot get a current nats-server: $1. Install one and set NATS_SERVER_CURRENT to its path." >&2
  exit 1
}

# The address of the archive that this release of Debian comes from.
mirror() {
  local release
  release=$(. /etc/os-release && echo "${VERSION_CODENAME:-}")
  apt-get indextargets --no-release-info --format '$(REPO_URI)' "Release: $release" "Component: main" | sed -n 1p
}

unpack() {
  { command -v apt-get >/dev/null && [ -r "$keyring" ]; } || fail "this is not Debian"
  local archive
  archive=$(mirror)
  [ -n "$archive" ] || fail "apt has no Debian archive among its sources"
  scratch=$(mktemp -d)
  trap 'rm -rf "$scratch"' EXIT
  cd "$scratch"
  mkdir -p lists/partial none
  echo "deb [signed-by=$keyring] $archive $suite main" >suite.list
  local apart=(-qq -o "APT::Sandbox::User=$(id -un)" -o "Dir::Cache=$scratch" -o "Dir::State::Lists=$scratch/lists"
    -o "Dir::Etc::SourceList=$scratch/suite.list" -o "Dir::Etc::SourceParts=$scratch/none")
  { apt-get "${apart[@]}" update && apt-get "${apart[@]}" download nats-server; } || fail "apt did not get it from $suite"
  dpkg-deb --extract ./*.deb files
  mkdir -p "$(dirname "$program")"
  # Renamed into place, so that a parallel run never finds half a file.
  install "$(find files -type f -path '*bin/nats-server')" "$program.$$"
  mv "$program.$$" "$program"
}

[ -x "$program" ] || unpack >&2
echo "$program"
