#!/bin/sh
# test/versions/pack.sh REVISION NAME: packs the package as it was at a revision, as NAME.tgz beside this script.
# The tarballs are committed, so that tests need neither history nor registry. To be small they hold one minified
# module, with the entry points that test/compat/entry-points.ts lists.
# `npm run compat:freeze` calls this after each release.
set -eu
root=$(cd "$(dirname "$0")/../.." && pwd)
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
git -C "$root" archive "$1" src machines package.json | tar -x -C "$work"
cd "$work"
for entry in index nats raft services workflows actors postgres app gateway browser; do
  if [ -f "src/$entry.ts" ]; then echo "export * from \"./src/$entry.js\";"; fi
done >index.ts
# A release has local sessions only on its own transports. This lets a test declare a simulated one as such.
own=src/tree/transport/own-transports
if [ -f "$own.ts" ]; then echo "export { markAsOwn } from \"./$own.js\";" >>index.ts; fi
# The bundle loads ajv with `require`, which an ES module lacks.
banner='import { createRequire } from "node:module"; const require = createRequire(import.meta.url);'
"$root/node_modules/.bin/esbuild" index.ts --banner:js="$banner" --bundle --minify --keep-names --format=esm --platform=node --target=node20 --packages=external --outfile=index.js
npm pkg delete scripts devDependencies bin exports files
npm pkg set exports=./index.js 'files[0]=index.js'
mv "$(npm pack --silent)" "$root/test/versions/$2.tgz"
