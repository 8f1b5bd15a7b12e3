#!/usr/bin/env bash
# `npm run test:release`: the tests that `.ci/run` leaves out, the NATS tests against a current nats-server, and the fast
# tests on the reference version of Node. Every part runs, even if an earlier one fails.
set -uo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
export ALREADY_BUILT=1

log=$(mktemp)
trap 'rm -f "$log"' EXIT

# The fast tests never wait, so they use the CPU that the other parts leave idle. Their output comes last.
.ci/on-node 24 vitest run --mode fast --maxWorkers=1 >"$log" 2>&1 &
fast=$!

status=0
vitest run --mode release || status=1
npm run --silent test:nats-current || status=1
wait "$fast" || status=1
cat "$log"
exit "$status"
