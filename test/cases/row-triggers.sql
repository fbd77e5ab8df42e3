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
