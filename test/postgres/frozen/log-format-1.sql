-- The tables of postgresLog in format 1, with one compacted log. Never change this file.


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

CREATE TABLE format_1.log_migrations (
    version integer NOT NULL,
    name text NOT NULL,
    oldest_reader integer NOT NULL,
    applied_at timestamp with time zone DEFAULT now() NOT NULL
);

CREATE TABLE format_1.log_records (
    log text NOT NULL,
    sequence bigint NOT NULL,
    stamp text NOT NULL,
    record bytea NOT NULL
);
ALTER TABLE ONLY format_1.log_records ALTER COLUMN record SET STORAGE EXTERNAL;

CREATE TABLE format_1.logs (
    name text NOT NULL,
    first bigint NOT NULL,
    last bigint NOT NULL,
    stamp text NOT NULL,
    previous_stamp text NOT NULL
)
WITH (fillfactor='20');

COPY format_1.log_migrations (version, name, oldest_reader, applied_at) FROM stdin;
1	logs	1	2026-12-26 23:12:35.236142+00
\.

COPY format_1.log_records (log, sequence, stamp, record) FROM stdin;
shop	29	mezt6dogv70v	\\x990203ae613a68636e733133307075756d36cb427a2b4a0a0350001ccb43198e464dc73c24cb427a2b4a0a28100000c40b9193a174a5636f756e740b
shop	30	mezt6dogv70v	\\x9a0203ae613a68636e733133307075756d36cb427a2b4a0a0350001dcb43198e464dc73c24cb427a2b4a0a28100003c0c40b9193a174a5636f756e740b
shop	31	m9va5zsz334z	\\x9a0203ae613a68636e733133307075756d36cb427a2b4a0a0350001ecb43198e464dc73c24cb427a2b4a0a29d00003c0c40b9193a174a5636f756e740b
shop	32	m9va5zsz334z	\\x990203ae613a68636e733133307075756d36cb427a2b4a0a0350001fcb43198e464dc73c24cb427a2b4a0a29d00002c40190
shop	33	2od19eoh2jtq	\\x9a0203ae613a68636e733133307075756d36cb427a2b4a0a03500020cb43198e464dc73c24cb427a2b4a0a2ac00003c0c40b9193a174a5636f756e740b
shop	34	7k73c7hpvf3e	\\x9a0203ae613a68636e733133307075756d36cb427a2b4a0a03500021cb43198e464dc73c24cb427a2b4a0a2c900003c0c40b9193a174a5636f756e740b
shop	35	aiftr8djzhqw	\\x9a0203ae613a68636e733133307075756d36cb427a2b4a0a03500022cb43198e464dc73c24cb427a2b4a0a2e000003c0c40b9193a174a5636f756e740b
shop	36	dr5muh1zlcc2	\\x9a0203ae613a68636e733133307075756d36cb427a2b4a0a03500023cb43198e464dc73c24cb427a2b4a0a2e900003c0c40b9193a174a5636f756e740b
shop	37	t2vestoa22zm	\\x9a0203ae613a68636e733133307075756d36cb427a2b4a0a03500024cb43198e464dc73c24cb427a2b4a0a2f500003c0c40b9193a174a5636f756e740b
shop	38	hv5zxl5umqu0	\\x9a0203ae613a68636e733133307075756d36cb427a2b4a0a03500025cb43198e464dc73c24cb427a2b4a0a30300003c0c40b9193a174a5636f756e740b
shop	39	qii18qbjud82	\\x990203ae613a68636e733133307075756d36cb427a2b4a0a03500026cb43198e464dc73c24cb427a2b4a0a31100000c40b9193a174a5636f756e740b
shop	40	qii18qbjud82	\\x9a0203ae613a68636e733133307075756d36cb427a2b4a0a03500027cb43198e464dc73c24cb427a2b4a0a31100003c0c40b9193a174a5636f756e740b
shop	41	upkili7acbv6	\\x9a0203ae613a68636e733133307075756d36cb427a2b4a0a03500028cb43198e464dc73c24cb427a2b4a0a39100003c0c4159193a174a474657874ab6772c3b6c39f6520e29c93
shop	42	upkili7acbv6	\\x990203ae613a68636e733133307075756d36cb427a2b4a0a03500029cb43198e464dc73c24cb427a2b4a0a39100002c40190
shop	43	lyz9ekz3uy9z	\\x9a0203ae613a68636e733133307075756d36cb427a2b4a0a0350002acb43198e464dc73c24cb427a2b4a0a39d00003c0c40e9193a174a56279746573c40200ff
shop	44	eogsko2nga84	\\x960202ae613a68636e733133307075756d36cb427a2b4a0a0350002ba0
\.

COPY format_1.logs (name, first, last, stamp, previous_stamp) FROM stdin;
shop	29	44	eogsko2nga84	lyz9ekz3uy9z
\.

ALTER TABLE ONLY format_1.log_migrations
    ADD CONSTRAINT log_migrations_pkey PRIMARY KEY (version);

ALTER TABLE ONLY format_1.log_records
    ADD CONSTRAINT log_records_pkey PRIMARY KEY (log, sequence);

ALTER TABLE ONLY format_1.logs
    ADD CONSTRAINT logs_pkey PRIMARY KEY (name);

