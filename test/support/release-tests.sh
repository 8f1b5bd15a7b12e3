#!/usr/bin/env bash
# `npm run test:release`: the tests that `.ci/run` leaves out, and the NATS tests against a current nats-server. The second
# part runs even if the first fails.
set -uo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
export ALREADY_BUILT=1

status=0
vitest run --mode release || status=1
npm run --silent test:nats-current || status=1
exit "$status"
