-- case: deferred-trigger-of-partition-fires-early
create table entry (book int, amount int) partition by list (book); create table entry1 partition of entry for values in (1); create table entry2 partition of entry for values in (2)
create function f() returns trigger language plpgsql as $$ begin if (select sum(amount) from entry) <> 0 then raise exception 'unbalanced'; end if; return null; end $$; create constraint trigger f after insert or update on entry1 initially deferred for each row execute function f()
begin; insert into entry values (1, 5); insert into entry values (1, -5)
commit
begin; update entry set amount = 7 where amount = 5; update entry set amount = -7 where amount = -5
commit
select * from entry

-- case: soft-delete-trigger-gets-stale-row
create table t (id int primary key, thread int, version int, deleted bool); insert into t values (1, 1, 0, false), (2, 1, 0, false)
create function f() returns trigger language plpgsql as $$ begin update t set deleted = true, version = old.version + 1 where thread = old.thread; return null; end $$; create trigger f before delete on t for each row execute function f()
delete from t where thread = 1
select * from t

-- case: deferred-triggers-of-inner-statements-come-first
create table head (id int primary key); create table item (id int primary key); create table journal (body text); insert into journal values ('')
create function note() returns trigger language plpgsql as $$ begin update journal set body = body || tg_table_name || new.id || ' '; return null; end $$; create constraint trigger publish after insert on head initially deferred for each row execute function note(); create constraint trigger publish after insert on item initially deferred for each row execute function note()
create function f() returns trigger language plpgsql as $$ begin insert into item values (new.id); return null; end $$; create trigger add_item after insert on head for each row execute function f()
insert into head values (1)
select * from journal

-- case: read-ahead-gives-trigger-last-currval
create function tenant() returns int language plpgsql stable as $$ begin return 7; end $$; create table ticket (id serial primary key, tenant int default tenant(), title text, code text)
create function f() returns trigger language plpgsql as $$ begin new.code = 'T-' || currval('ticket_id_seq'); return new; end $$; create trigger f before insert on ticket for each row execute function f()
insert into ticket (title) values ('a'), ('b'), ('c')
select title, code = 'T-' || id from ticket

-- case: inner-changes-that-are-rolled-back
create table t (id int unique, n int); insert into t values (1, 1), (2, 2)
create function f(keeps bool) returns int language plpgsql as $$ begin update t set n = n where id = 2; if not keeps then raise no_data_found; end if; return 7; exception when no_data_found then return 8; end $$
update t set n = f(false)
update t set n = f(true)
insert into t values (2, f(false)) on conflict (id) do update set n = 0
insert into t values (2, f(true)) on conflict (id) do update set n = 1
select * from t
