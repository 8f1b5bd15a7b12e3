/** An authority that issues certificates for tests, in a folder that is removed when the test ends. Needs OpenSSL 3. */
import { execFileSync } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { onTestFinished } from "vitest";
import { requiredProgram } from "../required-programs.js";

export interface Certificate {
  readonly certFile: string;
  readonly keyFile: string;
}

export interface Authority {
  readonly caFile: string;
  /** With -1 days, the certificate has expired. */
  issue(names?: string, days?: number): Certificate;
}

export async function authority(): Promise<Authority> {
  const program = await requiredProgram("openssl");
  const folder = mkdtempSync(join(tmpdir(), "fractal-tree-tls-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const openssl = (args: string): unknown => execFileSync(program, args.split(" "), { cwd: folder, stdio: "pipe" });
  const request = "req -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes";
  openssl(`${request} -x509 -days 2 -subj /CN=authority -keyout ca.key -out ca.pem`);
  let count = 0;
  const issue = (names = "DNS:localhost,IP:127.0.0.1", days = 2): Certificate => {
    const id = ++count;
    openssl(`${request} -subj /CN=holder -addext subjectAltName=${names} -keyout ${id}.key -out ${id}.csr`);
    openssl(`x509 -req -in ${id}.csr -copy_extensions copy -CA ca.pem -CAkey ca.key -days ${days} -out ${id}.pem`);
    return { certFile: join(folder, `${id}.pem`), keyFile: join(folder, `${id}.key`) };
  };
  return { caFile: join(folder, "ca.pem"), issue };
}
