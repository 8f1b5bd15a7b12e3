/** Imports one module, or none, and reports the CPU time since the start of the process. */
const { specifier } = JSON.parse(process.argv[2] ?? "") as { readonly specifier: string | null };
process.on("disconnect", () => process.exit());

if (specifier !== null) await import(specifier);
const { user, system } = process.cpuUsage();
process.send?.({ cpuMs: (user + system) / 1_000 });
