#!/usr/bin/env bash
# `npm run test:release`: the tests that `npm test` leaves out, the NATS tests against a current nats-server, and the fast
# tests on the reference version of Node. Every part runs, even if an earlier one fails.
set -uo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
export ALREADY_BUILT=1

status=0
vitest run --mode release || status=1
npm run --silent test:nats-current || status=1
.ci/on-node 24 vitest run --mode fast || status=1
exit "$status"
