/** Translates the parts of a libpq URL that `pg` does not know: a list of hosts, and `sslrootcert=system`. */

const PARTS = /^(postgres(?:ql)?:\/\/(?:[^/?#]*@)?)([^/?#@]*)(\/[^?#@]*)?(?:\?([^#]*))?$/i;
const SERVER = /^(?:\[[\da-f:.]+\]|[\w.%-]+)(?::\d+)?$/i;

/** Returns a URL for `pg` for each host, in the given order. Any other string is returned as it is. */
export function serverUrlsOf(url: string): readonly string[] {
  const [, head, authority = "", path = "", query = ""] = PARTS.exec(url) ?? [];
  if (head === undefined) return [url];
  const parameters = query.split("&").filter((parameter) => parameter !== "");
  const queries = queriesByHost(withDefaultAuthorities(parameters));
  // Without a path, the `@` may end a password whose `?` was not percent-encoded. Its parts must not be taken for hosts.
  const servers = path === "" && query.includes("@") ? [authority] : serversIn(authority);
  if (servers.length === 1 && queries.length === 1 && queries[0] === parameters.join("&")) return [url];
  return servers.flatMap((server) => queries.map((each) => `${head}${server}${path}${each === "" ? "" : `?${each}`}`));
}

function serversIn(authority: string): readonly string[] {
  const servers = authority.split(",");
  return servers.every((server) => SERVER.test(server)) ? servers : [authority];
}

/** Without a file, `pg` trusts the authorities of Node.js. As in libpq, `system` always verifies the host's name. */
function withDefaultAuthorities(parameters: readonly string[]): readonly string[] {
  if (valueOf(parameters, "sslrootcert") !== "system") return parameters;
  return [...without(parameters, ["sslrootcert", "sslmode"]), "sslmode=verify-full"];
}

/** `host=a,b&port=1,2` is the other way to list hosts. A single port applies to all. */
function queriesByHost(parameters: readonly string[]): readonly string[] {
  const hosts = valueOf(parameters, "host")?.split(/,|%2C/i) ?? [];
  if (hosts.length < 2) return [parameters.join("&")];
  const ports = valueOf(parameters, "port")?.split(/,|%2C/i) ?? [""];
  const others = without(parameters, ["host", "port"]);
  return hosts.map((host, index) => {
    const port = ports[ports.length === 1 ? 0 : index] ?? "";
    return [...others, `host=${host}`, `port=${port}`].join("&");
  });
}

function valueOf(parameters: readonly string[], name: string): string | undefined {
  return parameters.findLast((parameter) => parameter.startsWith(`${name}=`))?.slice(name.length + 1);
}

function without(parameters: readonly string[], names: readonly string[]): readonly string[] {
  return parameters.filter((parameter) => !names.some((name) => parameter.startsWith(`${name}=`)));
}
