-- The migration that main.ts needs.
create table cursors (name text primary key, position bigint not null);
insert into cursors values ('feed', 0);
