# Writes record 1, 2, 3 and so on: first to SQLite, then to the first and the last page of a mapped file. With "check", it tests a copy.
import mmap, os, sqlite3, struct, sys, time

size = 20 * 2**20
database = sqlite3.connect("rows.db", isolation_level=None)

if sys.argv[1:] == ["check"]:
    assert database.execute("pragma integrity_check").fetchone() == ("ok",)
    (record,) = database.execute("select max(record) from slots").fetchone()
    assert database.execute("select record from last").fetchone() == (record,)
    content = open("mapped", "rb").read()
    (first,), (last,) = struct.unpack_from("q", content), struct.unpack_from("q", content, size - 8)
    assert record - 1 <= last <= first <= record, (record, first, last)
    print(record)
    sys.exit()

database.executescript("""pragma journal_mode = wal; pragma synchronous = off;
    create table slots (slot integer primary key, record, filler); create table last (record); insert into last values (0)""")
with open("mapped", "w+b") as file:
    file.write(b"x" * size)
    file.flush()
    pages = mmap.mmap(file.fileno(), size)
parent, record = os.getppid(), 0
while os.getppid() == parent:
    record += 1
    database.executescript(f"""begin; replace into slots values ({record * 7919 % 500}, {record}, zeroblob(2000));
        update last set record = {record}; commit""")
    struct.pack_into("q", pages, 0, record)
    struct.pack_into("q", pages, size - 8, record)
    if record == 1:
        print(flush=True)
    time.sleep(0.002)
