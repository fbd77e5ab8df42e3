-- case: retype-json-jsonb-json
create table blob(id int primary key, j json); insert into blob values (1, '{"b":1,   "a":2, "a":3e0}')
alter table blob alter j type jsonb using j::jsonb
alter table blob alter j type json using j::json
select j::text from blob
alter table blob alter j type text
select j, length(j) from blob

-- case: drop-key-and-retype-in-one-statement
create table member(id int primary key, org int not null, email varchar(50) unique); insert into member values (1, 1, 'a')
alter table member drop constraint if exists member_email_key, alter email type varchar(200)
insert into member values (2, 2, 'a') on conflict do nothing
select conname from pg_constraint where conrelid = 'member'::regclass order by 1
alter table member drop constraint member_pkey, alter id type bigint, add primary key (org, id)
B: alter table member drop email, alter org type bigint using length(email) + org
table member

-- case: replace-loses-rows-after-new-function
create function canon(text) returns text language plpgsql immutable as $$ begin return $1; end $$
create table t(id int primary key, name text); create unique index on t (canon(name)); insert into t values (1, 'Ann'), (2, 'ann'), (3, 'Bob')
create or replace function canon(text) returns text language plpgsql immutable as $$ begin return lower($1); end $$
alter table t add seq serial
select id, name from t order by 1

-- case: cluster-mark-on-other-node
create table t(id int primary key)
cluster t using t_pkey
B: cluster t
create materialized view m as select 1 as a; create index m_a on m (a)
cluster m using m_a
B: cluster m

-- case: indexes-keep-former-owner
create role ddl_old; create role ddl_new; grant ddl_old, ddl_new to current_user; grant create on schema public to ddl_old, ddl_new
set role ddl_old; create table t (id int primary key, a int); create unique index t_a on t (a); create index t_b on t (a, id); reset role
alter table t owner to ddl_new
select relname, relowner::regrole from pg_class where relname in ('t', 't_pkey', 't_a') order by 1
set role ddl_old
drop index t_a
set role ddl_new
drop index t_b
insert into t values (1, 1), (2, 1)
reset role; reassign owned by ddl_new to ddl_old
B: select relowner::regrole from pg_class where relname = 't_a'

-- case: cascade-from-new-parent-is-not-saved
create table p(id int primary key); create table c(id int primary key, p int); insert into c values (1, 9)
alter table c add foreign key (p) references p on delete cascade not valid
begin; insert into p values (9); delete from p where id = 9; alter table c add n int
rollback
select * from c

-- case: deferred-duplicate-is-gone-before-a-rename-ordinary
create table t (id int primary key, code int unique deferrable initially deferred); insert into t values (1, 1), (2, 2)
begin; update t set code = 2 where id = 1; update t set code = 1 where id = 2; alter table t rename code to c2
commit
begin; update t set id = id + 10; alter table t rename to u
commit
