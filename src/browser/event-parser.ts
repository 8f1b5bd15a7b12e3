/** Returns a function that takes the next bytes of a server-sent event stream, and returns the data of the events that they complete. */
export function eventParser(): (bytes: Uint8Array) => string[] {
  const decoder = new TextDecoder();
  let line = "";
  let data: string[] = [];
  return (bytes) => {
    const events: string[] = [];
    const pieces = decoder.decode(bytes, { stream: true }).split("\n");
    const rest = pieces.pop() ?? "";
    for (const piece of pieces) {
      line = (line + piece).replace(/\r$/, "");
      if (line.startsWith("data:")) data.push(line.slice(line[5] === " " ? 6 : 5));
      else if (line === "" && data.length > 0) {
        events.push(data.join("\n"));
        data = [];
      }
      line = "";
    }
    line += rest;
    return events;
  };
}
