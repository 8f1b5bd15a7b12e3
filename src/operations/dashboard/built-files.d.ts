/** The module that `ui/build.mjs` generates: the text of each file of the page, by its name. */
declare module "#dashboard/files.js" {
  export const files: Readonly<Record<string, string>>;
}
