-- case: setval-with-settings-and-odd-names
create role case_b; grant case_b to current_user; create schema "A b"; create sequence "A b"."s;""é" minvalue -9223372036854775808; grant usage on schema "A b" to case_b; grant update on "A b"."s;""é" to case_b
set search_path = ''; set datestyle = german; set role case_b; select setval('"A b"."s;""é"', -9223372036854775808, false)
B: create table after (id int); select nextval('"A b"."s;""é"')

-- case: setval-between-definitions-keeps-owner-and-path
create role case_d; grant case_d to current_user; create schema x authorization case_d; create sequence s; grant all on s to case_d
begin; set local role case_d; set local search_path = x; create table a (id int); select setval('public.s', 7); create table b (id int); commit
B: select * from x.b; select relname, relowner::regrole from pg_class where relnamespace = 'x'::regnamespace and relname in ('a', 'b')

-- case: setval-then-role-dropped
create role case_f; grant case_f to current_user; create table t (id int generated always as identity); grant update on t_id_seq to case_f
set role case_f; select setval('t_id_seq', 70); reset role; revoke all on t_id_seq from case_f; drop role case_f
B: insert into t default values returning id

-- case: restart-unqualified-and-missing
create schema x; create sequence x.s; create sequence s; set search_path = x
ALTER SEQUENCE s RESTART WITH 40
ALTER SEQUENCE IF EXISTS x.nothing RESTART
B: create table after (id int); select nextval('x.s'), nextval('public.s')
