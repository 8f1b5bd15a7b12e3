// Keeps fractal-tree out of Next's bundles, so that the server loads it once.
export default { serverExternalPackages: ["fractal-tree"] };
