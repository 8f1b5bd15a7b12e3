/** Converts what each SDK exports into the spans and errors that `tracers.test.ts` reads. */
import { Unpackr } from "msgpackr";

export function decode(path, body) {
  if (path === "/v1/traces") return fromOtlp(JSON.parse(body));
  if (path === "/v0.4/traces") return fromDatadog(new Unpackr({ useRecords: false }).unpack(body).flat());
  if (!path.startsWith("/api/1/envelope")) return {};
  const lines = String(body).trim().split("\n");
  return fromSentry(lines.map((line) => JSON.parse(line)));
}

function fromOtlp({ resourceSpans }) {
  const spans = resourceSpans.flatMap(({ scopeSpans }) => scopeSpans).flatMap((scope) => scope.spans);
  const read = ({ attributes = [] }, name) => attributes.find(({ key }) => key === name)?.value.stringValue;
  return {
    spans: spans.map((span) => ({
      id: span.spanId,
      cause: span.parentSpanId ?? span.links?.[0]?.spanId,
      name: read(span, "db.query.text") ?? span.name,
      startMs: Number(span.startTimeUnixNano) / 1e6,
    })),
    errors: spans.flatMap(({ spanId, events = [] }) =>
      events.map((event) => ({
        span: spanId,
        type: read(event, "exception.type"),
        message: read(event, "exception.message"),
        stack: read(event, "exception.stacktrace"),
      })),
    ),
  };
}

function fromDatadog(spans) {
  const hex = (id) => id.toString(16).padStart(16, "0");
  const failed = spans.filter(({ meta }) => meta["error.stack"]);
  return {
    spans: spans.map((span) => ({
      id: hex(span.span_id),
      cause: span.parent_id ? hex(span.parent_id) : JSON.parse(span.meta["_dd.span_links"] ?? "[]")[0]?.span_id,
      name: span.resource,
      startMs: Number(span.start) / 1e6,
    })),
    errors: failed.map(({ span_id: id, meta }) => ({
      span: hex(id),
      type: meta["error.stack"].split(":")[0],
      message: meta["error.message"],
      stack: meta["error.stack"],
    })),
  };
}

function fromSentry(lines) {
  const spans = lines.flatMap(({ items = [] }) => items).filter((item) => "start_timestamp" in item);
  return {
    spans: spans.map((span) => ({
      id: span.span_id,
      cause: span.parent_span_id ?? span.links?.[0]?.span_id,
      name: span.attributes["db.query.text"]?.value ?? span.name,
      startMs: span.start_timestamp * 1_000,
    })),
    errors: lines.flatMap(({ exception, contexts, tags }) =>
      (exception?.values ?? []).map(({ type, value, stacktrace }) => ({
        span: contexts.trace.span_id,
        tags,
        type,
        message: value,
        stack: stacktrace?.frames.map((frame) => frame.function).join("\n"),
      })),
    ),
  };
}
