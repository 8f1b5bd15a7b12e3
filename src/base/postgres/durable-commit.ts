/**
 * Makes a statement's commit wait for the disk. With `synchronous_commit = off`, the server answers first, and a crash
 * loses work that a caller was told is stored.
 *
 * The setting travels inside the statement. So it costs no round trip, works behind a pooler, and ends with the
 * statement's transaction, which leaves the sessions of a user's pool as they were.
 */

/** Waits for the disk and for synchronous standbys, whatever the database's default is. Migrations contain this text. */
export const COMMIT_SYNCHRONOUSLY = `set_config('synchronous_commit',
  case current_setting('synchronous_commit') when 'remote_apply' then 'remote_apply' else 'on' end, true)`;

/** The server evaluates this once and first, also for a statement without rows. */
const SETTING = `(select ${COMMIT_SYNCHRONOUSLY})`;

/** A command that changes rows, or a call of a function in the quoted schema. */
const MAY_WRITE = /"\.\w+\(|\b(?:insert|update|delete)\b/;
/** Most writes have this form, which needs no subquery and is therefore cheaper to plan. */
const FUNCTION_CALL = /^select "\w+"\.\w+\([$\d, ]*\) as json$/;
const TOKENS = /'[^']*'|"[^"]*"|--.*|[()]|\b(?:select|insert|update|delete|returning)\b/g;

/** Returns a statement with the same effect and rows, whose commit is synchronous. Keywords must be in lowercase. */
export function withDurableCommit(statement: string): string {
  if (FUNCTION_CALL.test(statement)) return `${statement} where ${COMMIT_SYNCHRONOUSLY} is not null`;
  if (!MAY_WRITE.test(statement)) return statement;
  if (statement.startsWith("select")) return selectFrom(`(${statement}\n)`);
  const keywords = outerKeywords(statement);
  const [command] = keywords;
  if (command === undefined) return statement;
  // PostgreSQL allows a `with` that changes rows only at the top, so that clause stays in front.
  const withClause = statement.slice(0, command.index).trim();
  const main = `(${statement.slice(command.index)}\n)`;
  if (command.word === "select") return `${withClause}\n${selectFrom(main)}`;
  const written = `${withClause === "" ? "with" : `${withClause},`} durable_write as ${main}`;
  const hasRows = keywords.some(({ word }) => word === "returning");
  return `${written} ${hasRows ? selectFrom("durable_write") : `select where ${SETTING} is null`}`;
}

function selectFrom(source: string): string {
  return `select * from ${source} as result where ${SETTING} is not null`;
}

/** Returns the commands and `returning` clauses that are outside all parentheses and quotes. */
function outerKeywords(statement: string): { readonly word: string; readonly index: number }[] {
  const keywords = [];
  let depth = 0;
  for (const { 0: word, index } of statement.matchAll(TOKENS)) {
    if (word === "(") depth += 1;
    else if (word === ")") depth -= 1;
    else if (depth === 0 && /^\w/.test(word)) keywords.push({ word, index });
  }
  return keywords;
}
