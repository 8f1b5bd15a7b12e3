/** A client of etcd's leader. It speaks gRPC by bare HTTP/2: with a client library, that library would be measured. */
import { connect } from "node:http2";
import { answerParent, programInput } from "../harness/child-process.js";
import { driveLoads, VALUE } from "./loads.js";

const { url, operations } = programInput() as { readonly url: string; readonly operations: number | null };
const session = connect(url);
const HEADERS = {
  ":method": "POST",
  ":path": "/etcdserverpb.KV/Put",
  "content-type": "application/grpc",
  te: "trailers",
};
const REQUESTS = Array.from({ length: 1_000 }, (_, place) => putRequest(`k${place}`));
let puts = 0;

/** gRPC's prefix, then the fields 1 (key) and 2 (value), each with its length. */
function putRequest(key: string): Buffer {
  const value = [Buffer.of(0x12, 0x80 | (VALUE.length & 0x7f), VALUE.length >> 7), Buffer.from(VALUE)];
  const request = Buffer.concat([Buffer.alloc(5), Buffer.of(0x0a, key.length), Buffer.from(key), ...value]);
  request.writeUInt32BE(request.length - 5, 1);
  return request;
}

function put(): Promise<void> {
  return new Promise((resolve, reject) => {
    let status: unknown;
    const stream = session.request(HEADERS).on("error", reject);
    stream.on("trailers", (trailers) => (status = trailers["grpc-status"]));
    stream.on("close", () => (status === "0" ? resolve() : reject(new Error("etcd has refused a put"))));
    stream.resume().end(REQUESTS[puts++ % REQUESTS.length]);
  });
}

answerParent(() => driveLoads(put, operations));
