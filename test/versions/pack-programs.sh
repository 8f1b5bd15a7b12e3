#!/bin/sh
# test/versions/pack-programs.sh REVISION: packs the examples and the manual of a release, as REVISION-programs.tgz
# beside this script. `npm run compat:freeze` calls this after each release.
set -eu
cd "$(dirname "$0")/../.."
# Only pages with TypeScript are packed. Their names have no spaces.
pages=$(git grep -l '```ts' "$1" -- README.md 'docs/*.md' ':!docs/internals' | cut -d: -f2)
git archive --format=tar.gz -9 -o "test/versions/$1-programs.tgz" "$1" examples $pages
