/** The protocol's name for a message and the name of its call: `COORD_COMMAND echo` for the kind `command.run`. */
export function labelOf(kind: string, name: string | undefined): string {
  const type = `COORD_${kind.replace(/\..*/s, "").toUpperCase()}`;
  return name === undefined ? type : `${type} ${name}`;
}
