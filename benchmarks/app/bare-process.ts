/** The least that a process can do: it starts, and reports to its parent. */
process.send?.({ methods: [] });
process.on("disconnect", () => process.exit());
