-- case: attribute-of-partitioned-table-becomes-domain
create type pair as (a int, b int); create table t of pair partition by list (a); create table c partition of t default; insert into t values (1, 2); create domain number as int
alter type pair alter attribute b type number cascade
B: select a, b, pg_typeof(b)::text from t

-- case: attribute-of-partitioned-table-becomes-text
create type pair as (a int, b varchar); create table t of pair partition by list (a); create table c partition of t default; insert into t values (1, 'x')
alter type pair alter attribute b type text cascade
B: select a, b, pg_typeof(b)::text from t

-- case: attribute-type-without-cascade
create type pair as (a int, b int); create table t of pair partition by list (a); create table c partition of t default; insert into t values (1, 2)
alter type pair alter attribute b type bigint

-- case: attribute-type-meets-first-partition
create type pair as (a int, b bool); create table t of pair partition by list (a)
B: begin; create table c partition of t default; insert into t values (1, true)
alter type pair alter attribute b type text cascade
B: commit
select a, b::text from t

-- case: attribute-domain-meets-first-attached-partition
create domain positive as int check (value > 0); create type pair as (a int, b int); create table t of pair partition by list (a); create table c (a int, b int); insert into c values (1, -1)
B: begin; alter table t attach partition c default
alter type pair alter attribute b type positive cascade
B: commit
select a, b, pg_typeof(b)::text from t

-- case: attribute-type-of-table-with-foreign-key-and-no-partition
create table p (id int primary key); create type pair as (a int, b int); create table t of pair (foreign key (b) references p) partition by list (a)
alter type pair alter attribute b type bigint cascade
B: create table c partition of t default
insert into t values (1, 1)

-- case: new-attribute-of-not-null-domain
create type pair as (a int, b int); create table t of pair partition by list (a); create table c partition of t default; insert into t values (1, 2); create domain needed as int not null
alter type pair add attribute x needed cascade
B: select * from t

-- case: new-attribute-of-checked-domain-in-plain-typed-table
create type pair as (a int, b int); create table t of pair; insert into t values (1, 2); create domain needed as int check (value is not null)
alter type pair add attribute x needed cascade
B: select * from t

-- case: new-attribute-of-domain-with-volatile-default
create type pair as (a int, b int); create table t of pair partition by list (a); create table c partition of t default; insert into t values (1, 2); create domain token as uuid default gen_random_uuid()
alter type pair add attribute x token cascade
B: select count(x) from t

-- case: attribute-type-of-two-linked-tables
create type pair as (a int, b numeric); create table p of pair (primary key (a)); create table c of pair (foreign key (a) references p); create index on c (b)
insert into p values (1, 1.5), (2, 2.5); insert into c values (1, 0.5)
alter type pair alter attribute a type bigint cascade, alter attribute b type int cascade
B: select * from p
B: select * from c where b = 1
B: insert into c values (3, 3)
begin; alter type pair alter attribute b type text cascade; rollback
B: select b + 1 from p
