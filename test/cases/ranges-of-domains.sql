-- Stored ranges are read without the checks of their domains.

-- case: range-of-a-domain-with-a-check-that-is-not-valid-ordinary
create domain d as int; create type dr as range (subtype = d); create table t (id int primary key, f dr); insert into t values (1, '[4,5]')
alter domain d add check (value < 3) not valid
select f from t
delete from t returning id

-- case: bounds-of-domains-are-read-as-they-were-written
create domain word as text check (value <> 'x'); create type words as range (subtype = word, collation = "C", multirange_type_name = many_words)
create domain moment as timestamptz; create type moments as range (subtype = moment); create domain span as words; create type spans as range (subtype = span)
create table t (id int primary key, w words, m many_words, l words[], at moments, s spans)
insert into t (id, w) values (1, 'empty'), (2, '(,)'), (3, words('', '')), (4, words('', 'empty', '[]')), (5, words('"', '\')), (6, words('""\\', 'a, b)]', '(]')), (7, words(null, ' ')), (8, words('{é}', null)), (9, words('empty', 'empty', '[]'))
update t set m = many_words(w, words('}}', '~')), l = array[w, null], s = spans(w, null); insert into t (id, m) values (10, '{}'), (11, '{(,)}')
set timezone = 'Asia/Kolkata'; set datestyle = 'German'; update t set at = moments('2020-03-04 05:06:07.8', 'infinity') where id = 1
select id, w, lower(w), upper(w), m, l, at, s from t order by id
B: select id, w, m, l, at, s from t where w = words('"', '\') or id = 1 order by id

-- case: domain-check-writes-while-rows-are-read-ordinary
create table k (id int primary key, n int); insert into k values (1, 10); create table log (what text); create function peek() returns int language plpgsql as $$ begin return case when current_setting('my.idle', true) = 'y' then 10 else (select n from public.k where id = 1) end; end $$; create function note(w text) returns bool language plpgsql as $$ begin insert into public.log values (w); return true; end $$
create domain d as int check (note('checked')); create type dr as range (subtype = d); create table t (id int primary key, b d[], f dr); insert into t values (1, '{1}', '[1,2]')
delete from log
select b from t; select count(*) from log
select f from t; select count(*) from log
begin read only; select b from t
rollback; begin read only; select f from t
rollback

-- case: range-check-reads-a-table-and-later-columns-are-copied-ordinary
create table k (id int primary key, n int); insert into k values (1, 10); create table log (what text); create function peek() returns int language plpgsql as $$ begin return case when current_setting('my.idle', true) = 'y' then 10 else (select n from public.k where id = 1) end; end $$; create function note(w text) returns bool language plpgsql as $$ begin insert into public.log values (w); return true; end $$
create domain d as int check (value < peek()); create type dr as range (subtype = d); create table t (id int primary key, f dr, b bytea); insert into t select i, '[1,2]', 'abcdefgh' from generate_series(1, 5) i; create table u (like t)
B: select id, f, b from t
B: insert into u table t
B: select id, b from u
B: update t set b = b || 'x' where lower(f) = 1
B: select id, b from t

-- case: stored-values-no-longer-pass-their-domain-distributed
create table k (id int primary key, n int); insert into k values (1, 10); create table log (what text); create function peek() returns int language plpgsql as $$ begin return case when current_setting('my.idle', true) = 'y' then 10 else (select n from public.k where id = 1) end; end $$; create function note(w text) returns bool language plpgsql as $$ begin insert into public.log values (w); return true; end $$
create domain d as int check (value < peek()); create type holder as (v d, vs d[]); create domain dh as holder check ((value).v < peek()); create type dr as range (subtype = d); create table t (id int primary key, a d, b d[], c holder, e dh, f dr, g dh[], n int); insert into t values (1, 5, '{5}', '(5,"{5}")', '(5,)', '[4,5]', array['(5,)'::dh], 0)
K: alter table t set (distribute_by = id, partitions = 2)
update k set n = 3
select a from t
select b from t
select c from t
select e from t
select f from t
select g from t
update t set n = 1
analyze t
alter table t add r float8 default random()
delete from t
