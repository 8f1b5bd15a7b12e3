/**
 * Returns a function that takes the next bytes of a server-sent event stream, and returns the data of the messages that
 * they complete. Events with another name are left out. A parser library would add over 1 kB to every page.
 */
export function eventParser(): (bytes: Uint8Array) => string[] {
  const decoder = new TextDecoder();
  let line = "";
  let name = "";
  let data: string[] = [];
  let endsInReturn = false;
  const endLine = (messages: string[]): void => {
    const [start = "", field] = /^([^:]*):? ?/.exec(line) ?? [];
    if (field === "data") data.push(line.slice(start.length));
    else if (field === "event") name = line.slice(start.length);
    else if (line === "") {
      if (data.length > 0 && (name === "" || name === "message")) messages.push(data.join("\n"));
      name = "";
      data = [];
    }
    line = "";
  };
  return (bytes) => {
    const messages: string[] = [];
    const text = decoder.decode(bytes, { stream: true });
    const pieces = (endsInReturn ? text.replace(/^\n/, "") : text).split(/\r\n?|\n/);
    if (text !== "") endsInReturn = text.endsWith("\r");
    for (const [place, piece] of pieces.entries()) {
      if (place > 0) endLine(messages);
      line += piece;
    }
    return messages;
  };
}
