/**
 * Stands for `pg_stat_activity` in a statement that looks for the sessions of its own login. After `SET ROLE`, the server
 * hides their details and forbids cancelling them. So the argument, which is always null, returns to the login's role
 * until the transaction ends. Use it only in a statement that is a transaction of its own.
 */
export const OWN_SESSIONS = "pg_stat_get_activity(nullif(set_config('role', 'none', true), 'none')::integer)";
