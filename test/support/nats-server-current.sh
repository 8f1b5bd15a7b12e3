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

cd "$(dirname "${BASH_SOURCE[0]}")/../.."
exec node --import tsx test/support/nats-server-current.ts
