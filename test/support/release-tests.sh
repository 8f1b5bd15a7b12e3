#!/usr/bin/env bash
# `npm run test:release`: every test with all of its cases, then the tests of users' machines with the oldest XState, and
# the NATS tests against a current nats-server. Each part runs even if another fails.
set -uo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
export ALREADY_BUILT=1 TEST_WHOLE=1

status=0
vitest run --mode built --project "main *" --project "slow *" --project "release *" || status=1
vitest run --mode oldest-xstate || status=1
npm run --silent test:nats-current || status=1
exit "$status"
