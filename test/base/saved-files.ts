/** The ways in which editors and shells save a text. */
type Saved = readonly [name: string, save: (text: string) => Buffer];

/** Every reader accepts these. */
export const ORDINARY_FILES: readonly Saved[] = [
  ["UTF-8", (text) => Buffer.from(text)],
  ["UTF-8 with a byte order mark and CRLF", (text) => Buffer.from(`\uFEFF${text.replaceAll("\n", "\r\n")}`)],
  ["UTF-8 with CR", (text) => Buffer.from(text.replaceAll("\n", "\r"))],
];

/** Readers of settings reject these. Latin-1 differs from UTF-8 only if the text has a letter such as é. */
export const OTHER_ENCODINGS: readonly Saved[] = [
  ["UTF-16 with a byte order mark", (text) => Buffer.from(`\uFEFF${text}`, "utf16le")],
  ["UTF-16 without a byte order mark", (text) => Buffer.from(text, "utf16le").swap16()],
  ["Latin-1", (text) => Buffer.from(text, "latin1")],
];
