/** Reads server-sent events from a response. */

/** For each piece that arrives, the events that it completes. */
export async function* eventsOf<Sent>({ body }: Response): AsyncGenerator<readonly Sent[]> {
  const reader = body?.pipeThrough(new TextDecoderStream()).getReader();
  for (let rest = ""; ;) {
    const piece = await reader?.read().catch(() => null);
    if (piece?.value === undefined) throw new Error("the connection to the dashboard's server is lost");
    const lines = (rest + piece.value).split("\n");
    rest = lines.pop() ?? "";
    yield lines.filter((line) => line.startsWith("data:")).map((line) => JSON.parse(line.slice(5)) as Sent);
  }
}
