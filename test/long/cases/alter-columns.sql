-- case: retype-keeps-former-collation-in-key
create collation nocase (provider = icu, locale = 'und-u-ks-level2', deterministic = false)
create table t (id int primary key, mail text collate "C" unique); insert into t values (1, 'ann')
alter table t alter mail type text collate nocase
select pg_get_indexdef('t_mail_key'::regclass)
insert into t values (2, 'ANN')
create table u (code text collate "C" primary key); insert into u values ('1')
alter table u alter code type int using code::int

-- case: retype-loses-replica-identity
create table t (id int primary key, a int not null); create unique index t_a on t (a); alter table t replica identity using index t_a
alter table t alter a type bigint
select indisreplident from pg_index where indexrelid = 't_a'::regclass

-- case: retype-revives-index-of-dropped-column
create table t (id int primary key, a int, b int, unique (a, b)); insert into t values (1, 1, 1)
alter table t drop b, add b int default 0, alter a type bigint
insert into t (id, a) values (2, 1) on conflict do nothing
create table u (id int primary key, a int, b int); create index on u (a, b)
alter table u drop b, alter a type bigint

-- case: new-key-takes-name-of-key-set-aside
create table t (id int primary key, a int unique)
alter table t add unique nulls not distinct (a), alter a type bigint
select conname, pg_get_constraintdef(oid) from pg_constraint where conrelid = 't'::regclass order by 1

-- case: later-subcommand-needs-new-key
create table p (id int primary key); create table t (id int primary key, a int not null, b int not null)
alter table t add constraint f foreign key (a) references p not valid, validate constraint f
alter table t add constraint ka unique (a), replica identity using index ka
alter table t add constraint kb unique (b), cluster on kb
select conname, convalidated from pg_constraint where conrelid = 't'::regclass order by 1

-- case: added-column-gets-surplus-keys
create table t (x int)
alter table t add id int primary key unique
alter table t add a int, add if not exists a int unique
select conname from pg_constraint where conrelid = 't'::regclass order by 1
insert into t (id, a) values (1, 1), (2, 1)

-- case: added-key-skips-checks-of-parser
create table t (id int primary key, a int)
alter table t add unique (a, a)
do $$ begin execute $q$alter table t add b int unique not deferrable initially deferred$q$; raise 'accepted'; exception when syntax_error then null; end $$
select conname from pg_constraint where conrelid = 't'::regclass order by 1

-- case: default-for-table-whose-row-type-is-stored
create table item (id int); create table audit (was item); insert into audit values ('(1)')
alter table item add n int not null default 5
select * from audit
create table part (id int); insert into part values (1); create materialized view m as select part as p from part
alter table part alter id type real
select * from m

-- case: retype-revives-foreign-key-of-dropped-column
create table p (a int, b int, primary key (a, b)); create table c (id int primary key, a int, b int, foreign key (a, b) references p on delete cascade)
alter table c drop b, add b int, alter a type bigint
insert into p values (1, 1); insert into c (id, a, b) values (1, 1, 1)
delete from p
select count(*) from c

-- case: replace-loses-rows-of-whole-row-index
create table t(id int primary key, name text); insert into t values (1, 'Ann'), (2, 'ann'), (3, 'Bob')
create function handle(t) returns text language plpgsql immutable as $$ begin return $1.name; end $$
create unique index on t (handle(t))
alter table t alter name type text using lower(name)
select * from t order by 1

-- case: new-sequence-feeds-two-columns
create table t(id int primary key); insert into t values (1), (2), (3)
K: do $$ begin execute $q$alter table t add a serial, add b bigint default nextval('t_a_seq')$q$; raise 'accepted'; exception when feature_not_supported then null; end $$

-- case: identity-with-restart
create table t(id int primary key); insert into t values (1), (2)
alter table t add no int generated always as identity (restart with 1000)
insert into t(id) values (3)
select no from t order by 1

-- case: later-identity-fills-old-rows
create table t(id int primary key); insert into t values (1), (2)
alter table t add no int not null, alter no add generated always as identity
select * from t order by 1

-- case: row-type-in-use-gets-default
create table t(id int primary key); create table history(id int primary key, was t); insert into t values (1); insert into history select id, t from t
alter table t add n int not null default 5
alter table t add no serial
select was::text from history

-- case: real-to-double-by-way-of-text
create table t(id int primary key, x real); insert into t values (1, 0.1), (2, 19.99)
alter table t alter x type float8 using x::text::float8
select id, x::text, x = 0.1 from t order by 1

-- case: boolean-to-integer-by-way-of-text
create table t(id int primary key, b bool); insert into t values (1, true)
alter table t alter b type int using b::text::int
select b::text from t

-- case: explicit-cast-cuts-varchar
create table t(id int primary key, v varchar(10), w text, n int); insert into t values (1, 'abcdefgh', 'abcdefgh', 123456)
alter table t alter v type varchar(3) using v::varchar(3)
alter table t alter w type varchar(3) using w::varchar(3)
alter table t alter n type varchar(3) using n::varchar(3)
select v, w, n::text from t

-- case: rollback-of-shorter-varchar-loses-blanks
create table t(id int primary key, v varchar(10), w text); insert into t values (1, 'abc     ', 'abc     ')
begin; alter table t alter w type varchar(3)
rollback
begin; alter table t alter v type varchar(3)
rollback
select length(v), length(w) from t

-- case: shorter-varchar-cuts-line-break
create table t(id int primary key, v varchar(10), w text); insert into t values (1, E'abc\n', E'abc\t\r\n')
alter table t alter w type varchar(3)
alter table t alter v type varchar(3)
select length(v), length(w) from t

-- case: text-to-name-keeps-long-values
create table t(id int primary key, v text); insert into t values (1, repeat('a', 63) || 'x'), (2, repeat('a', 63) || 'y'), (3, repeat(chr(228), 40))
alter table t alter v type name
select id from t where v = repeat('a', 63)::name order by 1
create unique index on t (v)
alter table t alter v type text
select id, length(v) from t order by 1

-- case: integer-and-oid-wrap
create table t(id int primary key, a int, b oid); insert into t values (1, -1, 4000000000)
alter table t alter a type oid
alter table t alter b type int
select a::text, b::text from t

-- case: column-converted-twice
create table t(id int primary key, n int); insert into t values (1, 5)
alter table t alter n type int using n + 1, alter n type bigint using n * 100
select * from t

-- case: using-on-generated-column
create table t(id int primary key, twice int generated always as (id * 2) stored); insert into t values (1)
alter table t alter twice type bigint using twice + 100
select * from t

-- case: using-names-the-parent
create table t(id int primary key, n int); insert into t values (1, 5), (2, 6)
K: alter table t set (distribute_by = id, partitions = 2)
alter table t alter n type bigint using t.n * 100
select * from t order by 1

-- case: kept-key-with-other-equality
create extension citext
create table p(k citext primary key); create table c(id int primary key, k citext references p); insert into p values ('Ann'); insert into c values (1, 'ANN')
alter table p alter k type text
select count(*) from c where not exists (select from p where p.k = c.k)

-- case: cast-to-same-domain-is-not-checked
create domain code as text; create table t(id int primary key, c code); insert into t values (1, 'bad')
alter domain code add check (value <> 'bad') not valid
alter table t alter c type code using c::text::code

-- case: bad-default-on-empty-table
create table t(id int primary key)
alter table t add state varchar(3) default 'pending'
alter table t add tenant int default current_setting('app.unset')::int
insert into t(id) values (1) returning *

-- case: kept-commands-run-first
create table t(a int not null, v varchar(10))
alter table t alter v type text, alter v set compression pglz
alter table t add body text, alter body set compression pglz
alter table t add constraint t_a unique (a), replica identity using index t_a
alter table t alter a set compression default
select attname, attcompression from pg_attribute where attrelid = 't'::regclass and attnum > 0 order by attnum
