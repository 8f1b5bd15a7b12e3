-- The tables of startApp in format 1, with three replicas on PostgreSQL's transport. Never change this file.

SET statement_timeout = 0;
SET lock_timeout = 0;
SET idle_in_transaction_session_timeout = 0;
SET client_encoding = 'UTF8';
SET standard_conforming_strings = on;
SELECT pg_catalog.set_config('search_path', '', false);
SET check_function_bodies = false;
SET xmloption = content;
SET client_min_messages = warning;
SET row_security = off;

CREATE SCHEMA format_1;

SET default_tablespace = '';

SET default_table_access_method = heap;

CREATE TABLE format_1.app_migrations (
    version integer NOT NULL,
    name text NOT NULL,
    oldest_reader integer NOT NULL,
    applied_at timestamp with time zone DEFAULT now() NOT NULL
);

CREATE TABLE format_1.application (
    is_only boolean NOT NULL,
    name text NOT NULL,
    CONSTRAINT application_is_only_check CHECK (is_only)
);

CREATE TABLE format_1.replicas (
    id text NOT NULL,
    host text NOT NULL,
    transport text NOT NULL,
    renewed_at timestamp with time zone NOT NULL,
    lease interval NOT NULL
);

COPY format_1.app_migrations (version, name, oldest_reader, applied_at) FROM stdin;
1	application	1	2026-12-27 04:43:35.125977+00
2	replicas	1	2026-12-27 04:43:35.125977+00
\.

COPY format_1.application (is_only, name) FROM stdin;
t	shop
\.

COPY format_1.replicas (id, host, transport, renewed_at, lease) FROM stdin;
651d80a9-742d-46bc-950b-18a02afc3af1	web-1	postgres	2026-12-27 04:44:19.182961+00	00:00:10
56a329c7-9dc2-47d3-ad8f-5ef7f2eeba34	web-1	postgres	2026-12-27 04:44:20.209176+00	00:00:10
ba3046cb-defa-4a42-8f9a-9739dd784c3e	web-1	postgres	2026-12-27 04:44:20.912858+00	00:00:10
\.

ALTER TABLE ONLY format_1.app_migrations
    ADD CONSTRAINT app_migrations_pkey PRIMARY KEY (version);

ALTER TABLE ONLY format_1.application
    ADD CONSTRAINT application_pkey PRIMARY KEY (is_only);

ALTER TABLE ONLY format_1.replicas
    ADD CONSTRAINT replicas_pkey PRIMARY KEY (id);
