// A disk whose power can be cut: an in-memory file system that tracks what was fsynced.
//
// The fault tests run nodes on it, break the disk, and check that everything a node has
// acknowledged is still there.
//
// Each file exists twice: `cached` is what programs read, as from the page cache, and `stored` is
// what the disk has. Between the two are the edits since the last fsync. Directories have `names`
// and `storedNames` in the same way. A power cut leaves what is stored, and as many of the edits as
// its mode allows. Handles opened before the cut fail permanently, as their programs would be dead.
//
// Fsyncs fail as they do on Linux: the error is reported once to each open handle, the pages count
// as clean although they are not on the disk, and the next fsync succeeds. The names in a directory
// are an exception. If they cannot be written, a real file system makes itself read-only, for which
// there is a command; here they wait for the next fsync.
//
//   g++ -std=c++17 -O2 powerdisk.cc -o powerdisk $(pkg-config --cflags --libs fuse3)
//   ./powerdisk DIR                                  needs /dev/fuse; stop with: fusermount3 -u DIR
//   echo 'cut random 7' > DIR/.ctl; cat DIR/.ctl     send a command; show the report
//
//   cut MODE SEED            Cuts the power: every access fails with EIO until `on`. MODE selects
//                            the unsynced edits that survive:
//                              drop    nothing
//                              prefix  those up to a random point, the last one partially
//                              random  for each sector, any version since the last fsync
//   cutat N MODE SEED [WHAT] The same at the N-th change whose "OPERATION PATH" contains WHAT, such
//                            as "rename" or "fsync /data/journal/cursor". Operations: create,
//                            write, truncate, fsync, mkdir, fsyncdir, rename, unlink, rmdir.
//   on                       Restores power.
//   eiofsync N [PART]        The next N fsyncs of files or directories whose path contains PART
//   eiowrite N [PART]        fail, or the next N writes.
//   error eio|enospc         The error with which they fail.
//   failed lost|evicted|torn Effect of a failed fsync. lost: nothing is on the disk, reads return
//                            what was written. evicted: reads return what is on the disk, as with
//                            btrfs, or once Linux needs the memory. torn: some sectors are there.
//   fsyncms N, writems N     Each fsync or write takes N ms longer.
//   hang [WORDS]             Changes whose "OPERATION PATH" contains all WORDS wait until `resume`
//                            or a power cut. Reads continue, as if from the page cache. A process
//                            with a waiting operation cannot exit, even after SIGKILL.
//   stutter N PERIOD [WORDS] The same, but only during the first N ms of every PERIOD ms.
//   resume                   Ends `hang` and `stutter`.
//   size N                   The disk has N bytes.
//   room N                   Only N bytes are left, because something else uses the rest.
//   readonly 1|0             Every change fails with EROFS.
//   perdir 1|0               1: the fsync of a directory makes its own names durable, and those
//                            that were renamed from or to it. POSIX promises no more. 0: all
//                            earlier changes of names as well, as with ext4 and XFS.

#define FUSE_USE_VERSION 312

#include <fuse3/fuse_lowlevel.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <cerrno>
#include <chrono>
#include <cstdio>
#include <cstring>
#include <iterator>
#include <map>
#include <memory>
#include <mutex>
#include <random>
#include <set>
#include <sstream>
#include <string>
#include <vector>

using std::string;

// ---- State

struct Node;
using NodeRef = std::shared_ptr<Node>;
using Names = std::map<string, NodeRef>;

// A write to a file, or a change of its length, that is not on the disk yet.
struct Edit {
  long number;  // shared sequence of edits and renames
  bool isLength;
  off_t at;  // where the bytes are, or the new length
  string bytes;

  off_t end() const { return at + static_cast<off_t>(bytes.size()); }

  void applyTo(string& content) const {
    if (isLength) {
      content.resize(at);
    } else {
      applyTo(content, at, end());
    }
  }

  // Writes only the part between two positions in the file.
  void applyTo(string& content, off_t from, off_t to) const {
    if (content.size() < static_cast<size_t>(to)) content.resize(to);
    memcpy(&content[from], &bytes[from - at], to - from);
  }
};

struct Node {
  fuse_ino_t number;
  bool isDirectory;
  mode_t mode;
  timespec modified;
  uint64_t lookups = 0;  // the kernel's lookup count

  std::weak_ptr<Node> directory;  // its current or last parent
  string name;                    // its name in that directory

  // Files only
  string cached;
  string stored;
  std::vector<Edit> edits;  // since the last fsync
  int failures = 0;         // fsyncs that failed since the last cut
  int users = 0;            // its name and its open handles; with none it takes no space

  // Directories only
  Names names;
  Names storedNames;

  string path() const {
    NodeRef above = directory.lock();
    return above ? above->path() + "/" + name : "";
  }
};

// Names that change together: one that appears or disappears, or both ends of a rename.
struct Renaming {
  struct Change {
    NodeRef directory;
    string name;
    NodeRef node;  // null: the name is removed
  };
  long number;
  std::vector<Change> changes;

  bool touches(const std::set<Node*>& directories) const {
    return std::any_of(changes.begin(), changes.end(), [&](const Change& change) {
      return directories.count(change.directory.get()) > 0;
    });
  }
};

// An open file or directory.
struct Handle {
  NodeRef node;
  long life;                                            // of the machine
  int failuresSeen;                                     // of the file
  std::vector<std::pair<string, struct stat>> listing;  // of the directory
};

// Triggers on the next operations whose description contains a string.
struct Trap {
  long left = 0;
  string part;

  bool hits(const string& what) {
    if (left == 0 || what.find(part) == string::npos) return false;
    left--;
    return true;
  }
};

// Blocks the operations whose description contains all words, for a part of every period.
struct Stall {
  using Clock = std::chrono::steady_clock;

  long millis = 0;
  long periodMillis = 1;
  std::vector<string> words;
  Clock::time_point begin = Clock::now();

  bool blocks(const string& what) const {
    auto isInWhat = [&](const string& word) { return what.find(word) != string::npos; };
    return (Clock::now() - begin) / std::chrono::milliseconds(1) % periodMillis < millis &&
           std::all_of(words.begin(), words.end(), isInWhat);
  }
};

class Random {
 public:
  explicit Random(unsigned long seed) : engine(seed) {}
  size_t below(size_t bound) { return engine() % bound; }
  double share() { return std::uniform_real_distribution<>()(engine); }
  bool chance(double probability) { return share() < probability; }

 private:
  std::mt19937_64 engine;
};

// Everything below is guarded by this, except what is atomic.
static std::mutex guard;

static NodeRef root, control;
static std::map<fuse_ino_t, NodeRef> known;  // to the kernel
static std::vector<Renaming> renamings;      // not yet on the disk
static long lastNumber = 0;                  // of an edit or a renaming
static fuse_ino_t lastNode = 0;
static off_t used = 0;

static std::atomic<bool> isOn(true);
static long life = 1;
static string lastCut = "none";
static std::map<string, long> counts;

static Trap cutting, failingFsyncs, failingWrites;
static int failureError = EIO;
static Stall stall;
static string cutMode;
static unsigned long cutSeed;
static string failedFsyncLeaves = "lost";
static Random tearing(1);
static std::atomic<long> fsyncMillis(0), writeMillis(0);
static off_t capacity = off_t{4} << 30;
static off_t taken = 0;  // by something else
static bool isReadOnly = false;
static bool isPerDirectory = true;

static timespec now() {
  timespec time;
  clock_gettime(CLOCK_REALTIME, &time);
  return time;
}

static off_t room() { return std::max<off_t>(0, capacity - taken - used); }

static NodeRef create(bool isDirectory, mode_t mode) {
  NodeRef node = std::make_shared<Node>();
  node->number = ++lastNode;
  node->isDirectory = isDirectory;
  node->mode = mode & 07777;
  node->modified = now();
  return node;
}

static NodeRef find(const Node& directory, const string& name) {
  auto found = directory.names.find(name);
  return found == directory.names.end() ? nullptr : found->second;
}

static void release(Node& node) {
  if (--node.users == 0) {
    used -= node.cached.size();
    node.cached.clear();
  }
}

static void change(Node& file, Edit edit) {
  used -= file.cached.size();
  edit.applyTo(file.cached);
  used += file.cached.size();
  file.edits.push_back(std::move(edit));
  file.modified = now();
}

static void setLength(Node& file, off_t length) {
  change(file, Edit{++lastNumber, true, length, ""});
}

static void rename(std::vector<Renaming::Change> changes) {
  for (const auto& [directory, name, node] : changes) {
    if (NodeRef before = find(*directory, name)) {
      release(*before);
      directory->names.erase(name);
    }
    if (node) {
      directory->names[name] = node;
      node->users++;
      node->directory = directory;
      node->name = name;
    }
    directory->modified = now();
  }
  renamings.push_back({++lastNumber, std::move(changes)});
}

// ---- What is on the disk

static void store(const Renaming& renaming) {
  for (const auto& [directory, name, node] : renaming.changes) {
    if (node) {
      directory->storedNames[name] = node;
    } else {
      directory->storedNames.erase(name);
    }
  }
}

// The fsync of a directory that started after the edit or rename with this number.
static void storeNames(Node& directory, long upTo) {
  std::set<Node*> reached{&directory};
  for (size_t before = 0; before < reached.size();) {
    before = reached.size();
    for (const Renaming& renaming : renamings) {
      if (!renaming.touches(reached)) continue;
      for (const auto& change : renaming.changes) reached.insert(change.directory.get());
    }
  }
  std::vector<Renaming> rest;
  for (Renaming& renaming : renamings) {
    if (renaming.number <= upTo && (!isPerDirectory || renaming.touches(reached))) {
      store(renaming);
    } else {
      rest.push_back(std::move(renaming));
    }
  }
  renamings.swap(rest);
}

// All edits up to a moment; the next one only in part.
static void storePrefix(Node& file, Random& random) {
  size_t whole = random.below(file.edits.size() + 1);
  for (size_t i = 0; i < whole; i++) file.edits[i].applyTo(file.stored);
  if (whole < file.edits.size() && !file.edits[whole].isLength) {
    const Edit& torn = file.edits[whole];
    off_t to = (torn.at + random.below(torn.bytes.size() + 1)) / 512 * 512;
    if (to > torn.at) torn.applyTo(file.stored, torn.at, to);
  }
}

// Picks any version of each sector since the last fsync, as if the disk had reordered writes. The
// file system keeps length changes in order: if one is lost, so is everything after it.
static void storeSectors(Node& file, Random& random) {
  struct Part {
    const Edit& edit;
    off_t sector, from, to;
  };
  double share = random.share();
  off_t size = random.chance(0.5) ? 512 : 4096;
  std::vector<Part> parts;
  std::map<off_t, size_t> versions;  // by sector
  for (const Edit& edit : file.edits) {
    if (edit.isLength && !random.chance(share)) break;
    if (edit.isLength) parts.push_back({edit, 0, 0, 0});
    for (off_t from = edit.at, to; from < edit.end(); from = to) {
      to = std::min(edit.end(), (from / size + 1) * size);
      parts.push_back({edit, from / size, from, to});
      versions[from / size]++;
    }
  }
  for (auto& [sector, count] : versions) {
    if (!random.chance(share)) count = random.below(count);
  }
  for (const Part& part : parts) {
    if (part.edit.isLength) {
      part.edit.applyTo(file.stored);
    } else if (versions[part.sector] > 0) {
      versions[part.sector]--;
      part.edit.applyTo(file.stored, part.from, part.to);
    }
  }
}

// The fsync of a file that started after the edit with this number.
static void storeFile(Node& file, long upTo) {
  auto end = std::find_if(file.edits.begin(), file.edits.end(),
                          [&](const Edit& edit) { return edit.number > upTo; });
  for (auto edit = file.edits.begin(); edit != end; ++edit) edit->applyTo(file.stored);
  file.edits.erase(file.edits.begin(), end);
  if (file.edits.empty()) file.stored.resize(file.cached.size());  // lost pages are zeros
}

// A failed fsync. The file system still stores its metadata, such as a truncation.
static void loseEdits(Node& file) {
  if (failedFsyncLeaves == "torn") {
    storeSectors(file, tearing);
  } else {
    for (const Edit& edit : file.edits) {
      if (edit.isLength) edit.applyTo(file.stored);
    }
  }
  file.edits.clear();
  if (failedFsyncLeaves == "evicted") {
    size_t length = file.cached.size();
    file.cached = file.stored;
    file.cached.resize(length);
    file.modified = now();  // so that the kernel drops its cached pages
  }
  file.failures++;
}

// ---- Power

// The state of a persisted node after power is restored.
static void restart(const NodeRef& node, const string& mode, Random& random) {
  node->users = 1;
  node->failures = 0;
  if (node->isDirectory) {
    node->names = node->storedNames;
    for (const auto& [name, child] : node->names) {
      child->directory = node;
      child->name = name;
      restart(child, mode, random);
    }
    return;
  }
  if (mode == "prefix") storePrefix(*node, random);
  if (mode == "random") storeSectors(*node, random);
  node->edits.clear();
  node->cached = node->stored;
  used += node->cached.size();
}

static void cut(const string& mode, unsigned long seed, const string& when) {
  Random random(seed);
  size_t kept = mode == "drop" ? 0 : random.below(renamings.size() + 1);
  std::ostringstream summary;
  summary << mode << " " << seed << " " << when << ", with " << kept << " of " << renamings.size()
          << " changes of names without fsync";
  lastCut = summary.str();
  for (size_t i = 0; i < kept; i++) store(renamings[i]);
  renamings.clear();
  used = 0;
  restart(root, mode, random);
  cutting.left = 0;
  life++;
  isOn = false;
}

static void wait(const std::atomic<long>& millis) {
  for (long left = millis; left > 0 && isOn; left -= 10) usleep(std::min(left, 10L) * 1000);
}

// ---- Commands

static bool isOneOf(const string& word, std::initializer_list<const char*> words) {
  return std::find(words.begin(), words.end(), word) != words.end();
}

static bool obeyCut(const string& command, std::istringstream& words) {
  Trap trap;
  string mode;
  unsigned long seed;
  if (command == "cutat") words >> trap.left;
  words >> mode >> seed;
  if (!words || !isOneOf(mode, {"drop", "prefix", "random"})) return false;
  std::getline(words >> std::ws, trap.part);
  if (command == "cutat") {
    cutting = trap;
    cutMode = mode;
    cutSeed = seed;
  } else if (isOn) {
    cut(mode, seed, "by command");
  }
  return true;
}

static bool obeyStall(const string& command, std::istringstream& words) {
  Stall next;
  if (command == "hang") next.millis = next.periodMillis;
  if (command == "stutter") words >> next.millis >> next.periodMillis;
  if (!words || next.periodMillis <= 0) return false;
  next.words.assign(std::istream_iterator<string>(words), {});
  stall = next;
  return true;
}

// Returns false for an unknown command.
static bool obey(const string& line) {
  std::istringstream words(line);
  string command;
  if (!(words >> command)) return true;
  if (isOneOf(command, {"cut", "cutat"})) return obeyCut(command, words);
  if (isOneOf(command, {"hang", "stutter", "resume"})) return obeyStall(command, words);
  if (command == "error") {
    string name;
    words >> name;
    failureError = name == "enospc" ? ENOSPC : EIO;
    return isOneOf(name, {"eio", "enospc"});
  }
  if (command == "on") {
    isOn = true;
    return true;
  }
  if (command == "failed") {
    words >> failedFsyncLeaves;
    return isOneOf(failedFsyncLeaves, {"lost", "evicted", "torn"});
  }
  Trap trap;
  if (!(words >> trap.left)) return false;
  std::getline(words >> std::ws, trap.part);
  if (command == "eiofsync") failingFsyncs = trap;
  else if (command == "eiowrite") failingWrites = trap;
  else if (command == "fsyncms") fsyncMillis = trap.left;
  else if (command == "writems") writeMillis = trap.left;
  else if (command == "size") capacity = trap.left;
  else if (command == "room") taken = std::max<off_t>(0, capacity - used - trap.left);
  else if (command == "readonly") isReadOnly = trap.left != 0;
  else if (command == "perdir") isPerDirectory = trap.left != 0;
  else return false;
  return true;
}

static string report() {
  std::ostringstream text;
  text << "power " << (isOn ? "on" : "off") << "\nlast cut " << lastCut << "\nused " << used
       << "\nfsyncs to fail " << failingFsyncs.left << "\nwrites to fail " << failingWrites.left
       << "\n";
  for (const auto& [what, count] : counts) text << what << " " << count << "\n";
  for (const Renaming& renaming : renamings) {
    for (const auto& [directory, name, node] : renaming.changes) {
      text << "not durable: " << (node ? "+ " : "- ") << directory->path() << "/" << name << "\n";
    }
  }
  return text.str();
}

// ---- FUSE operations

static const NodeRef& nodeOf(fuse_ino_t number) { return known.at(number); }

static Handle& handleOf(fuse_file_info* info) { return *reinterpret_cast<Handle*>(info->fh); }

// Locks the file system for one operation. The caller must reply if it `isPossible`.
class Operation {
 public:
  bool isPossible = true;

  // Changes nothing.
  explicit Operation(fuse_req_t request) : request(request) {}

  // Changes a node or, with a name, what is in a directory. The power may be cut right now.
  Operation(fuse_req_t request, const string& what, fuse_ino_t number, const char* name = nullptr)
      : request(request) {
    if (!needsPower()) return;
    string path = nodeOf(number)->path() + (name ? string("/") + name : "");
    counts[what]++;
    waitWhileStalled(what + " " + path);
    if (!isPossible) return;
    if (isReadOnly) {
      reject(EROFS);
    } else if (cutting.hits(what + " " + path) && cutting.left == 0) {
      cut(cutMode, cutSeed, "at " + what + " " + path);
      reject(EIO);
    }
  }

  bool needsPower() {
    if (!isOn) reject(EIO);
    return isPossible;
  }

  // For operations that need a handle opened since the last cut.
  bool needs(const Handle& handle) {
    if (isPossible && (!isOn || handle.life != life)) reject(EIO);
    return isPossible;
  }

  void reject(int error) {
    isPossible = false;
    end(error);
  }

  // Fails as `eiofsync` or `eiowrite` has ordered.
  void fail() {
    counts["failed"]++;
    end(failureError);
  }

  void end(int error = 0) { fuse_reply_err(request, error); }

 private:
  fuse_req_t request;
  std::unique_lock<std::mutex> lock{guard};

  // Unlocks the file system meanwhile. The operation fails if the power is cut before it continues.
  void waitWhileStalled(const string& what) {
    long lifeBefore = life;
    if (stall.blocks(what)) counts["stalled"]++;
    while (life == lifeBefore && stall.blocks(what)) {
      lock.unlock();
      usleep(10'000);
      lock.lock();
    }
    if (life != lifeBefore) reject(EIO);
  }
};

static struct stat attributesOf(const Node& node) {
  struct stat result = {};
  result.st_ino = node.number;
  result.st_mode = (node.isDirectory ? S_IFDIR : S_IFREG) | node.mode;
  result.st_nlink = 1;
  result.st_uid = getuid();
  result.st_gid = getgid();
  result.st_size = node.cached.size();
  result.st_blocks = (result.st_size + 511) / 512;
  result.st_mtim = result.st_ctim = result.st_atim = node.modified;
  return result;
}

// Returns a node to the kernel, which must not cache names or attributes.
static fuse_entry_param introduce(const NodeRef& node) {
  known[node->number] = node;
  node->lookups++;
  fuse_entry_param entry = {};
  entry.ino = node->number;
  entry.attr = attributesOf(*node);
  return entry;
}

static void onForget(fuse_req_t request, fuse_ino_t number, uint64_t lookups) {
  std::lock_guard<std::mutex> lock(guard);
  NodeRef node = nodeOf(number);
  node->lookups -= lookups;
  if (node->lookups == 0 && node != root) known.erase(number);
  fuse_reply_none(request);
}

static void onLookup(fuse_req_t request, fuse_ino_t parent, const char* name) {
  Operation operation(request);
  NodeRef node = control;
  if (parent != root->number || name != control->name) {
    if (!operation.needsPower()) return;
    node = find(*nodeOf(parent), name);
  }
  if (!node) return operation.end(ENOENT);
  fuse_entry_param entry = introduce(node);
  fuse_reply_entry(request, &entry);
}

static void onGetattr(fuse_req_t request, fuse_ino_t number, fuse_file_info*) {
  Operation operation(request);
  const NodeRef& node = nodeOf(number);
  if (node != root && node != control && !operation.needsPower()) return;
  struct stat attributes = attributesOf(*node);
  fuse_reply_attr(request, &attributes, 0);
}

static void onSetattr(fuse_req_t request, fuse_ino_t number, struct stat* wanted, int what,
                      fuse_file_info*) {
  bool isLength = what & FUSE_SET_ATTR_SIZE;
  Operation operation(request, isLength ? "truncate" : "setattr", number);
  if (!operation.isPossible) return;
  Node& node = *nodeOf(number);
  if (isLength) {
    if (wanted->st_size - static_cast<off_t>(node.cached.size()) > room()) {
      return operation.end(ENOSPC);
    }
    setLength(node, wanted->st_size);
  }
  if (what & FUSE_SET_ATTR_MODE) node.mode = wanted->st_mode & 07777;
  if (what & FUSE_SET_ATTR_MTIME) node.modified = wanted->st_mtim;
  if (what & FUSE_SET_ATTR_MTIME_NOW) node.modified = now();
  struct stat attributes = attributesOf(node);
  fuse_reply_attr(request, &attributes, 0);
}

static void open(const NodeRef& node, fuse_file_info* info) {
  Handle* handle = new Handle{node, life, node->failures, {}};
  for (const auto& [name, child] : node->names) {
    handle->listing.emplace_back(name, attributesOf(*child));
  }
  node->users++;
  info->fh = reinterpret_cast<uint64_t>(handle);
}

static void onMkdir(fuse_req_t request, fuse_ino_t parent, const char* name, mode_t mode) {
  Operation operation(request, "mkdir", parent, name);
  if (!operation.isPossible) return;
  if (room() == 0) return operation.end(ENOSPC);
  NodeRef directory = create(true, mode);
  rename({{nodeOf(parent), name, directory}});
  fuse_entry_param entry = introduce(directory);
  fuse_reply_entry(request, &entry);
}

static void onCreate(fuse_req_t request, fuse_ino_t parent, const char* name, mode_t mode,
                     fuse_file_info* info) {
  Operation operation(request, "create", parent, name);
  if (!operation.isPossible) return;
  if (room() == 0) return operation.end(ENOSPC);
  NodeRef file = create(false, mode);
  rename({{nodeOf(parent), name, file}});
  open(file, info);
  fuse_entry_param entry = introduce(file);
  fuse_reply_create(request, &entry, info);
}

static void remove(const char* what, fuse_req_t request, fuse_ino_t parent, const char* name) {
  Operation operation(request, what, parent, name);
  if (!operation.isPossible) return;
  NodeRef node = find(*nodeOf(parent), name);
  if (!node) return operation.end(ENOENT);
  if (!node->names.empty()) return operation.end(ENOTEMPTY);
  rename({{nodeOf(parent), name, nullptr}});
  operation.end();
}

static void onUnlink(fuse_req_t request, fuse_ino_t parent, const char* name) {
  remove("unlink", request, parent, name);
}

static void onRmdir(fuse_req_t request, fuse_ino_t parent, const char* name) {
  remove("rmdir", request, parent, name);
}

static void onRename(fuse_req_t request, fuse_ino_t parent, const char* name, fuse_ino_t newParent,
                     const char* newName, unsigned flags) {
  Operation operation(request, "rename", newParent, newName);
  if (!operation.isPossible) return;
  NodeRef node = find(*nodeOf(parent), name);
  NodeRef before = find(*nodeOf(newParent), newName);
  if (flags & ~RENAME_NOREPLACE) return operation.end(EINVAL);
  if (!node) return operation.end(ENOENT);
  if (before && flags) return operation.end(EEXIST);
  if (before && !before->names.empty()) return operation.end(ENOTEMPTY);
  rename({{nodeOf(newParent), newName, node}, {nodeOf(parent), name, nullptr}});
  operation.end();
}

static void onOpen(fuse_req_t request, fuse_ino_t number, fuse_file_info* info) {
  if (number == control->number) {
    info->direct_io = 1;
    info->fh = 0;
    fuse_reply_open(request, info);
    return;
  }
  if (info->flags & O_TRUNC) {
    Operation operation(request, "truncate", number);
    if (!operation.isPossible) return;
    setLength(*nodeOf(number), 0);
    open(nodeOf(number), info);
    fuse_reply_open(request, info);
    return;
  }
  Operation operation(request);
  if (!operation.needsPower()) return;
  open(nodeOf(number), info);
  fuse_reply_open(request, info);
}

static void onRelease(fuse_req_t request, fuse_ino_t, fuse_file_info* info) {
  Operation operation(request);
  if (info->fh) {
    Handle& handle = handleOf(info);
    if (handle.life == life) release(*handle.node);
    delete &handle;
  }
  operation.end();
}

static void onReaddir(fuse_req_t request, fuse_ino_t, size_t size, off_t at, fuse_file_info* info) {
  Operation operation(request);
  const Handle& handle = handleOf(info);
  if (!operation.needs(handle)) return;
  string buffer(size, 0);
  size_t filled = 0;
  for (size_t i = at; i < handle.listing.size(); i++) {
    const auto& [name, attributes] = handle.listing[i];
    size_t taken = fuse_add_direntry(request, &buffer[filled], size - filled, name.c_str(),
                                     &attributes, i + 1);
    if (taken > size - filled) break;
    filled += taken;
  }
  fuse_reply_buf(request, buffer.data(), filled);
}

static void onRead(fuse_req_t request, fuse_ino_t number, size_t size, off_t at,
                   fuse_file_info* info) {
  Operation operation(request);
  bool isControl = number == control->number;
  if (!isControl && !operation.needs(handleOf(info))) return;
  string text = isControl ? report() : "";
  const string& content = isControl ? text : nodeOf(number)->cached;
  size_t from = std::min<size_t>(at, content.size());
  fuse_reply_buf(request, &content[from], std::min(size, content.size() - from));
}

static void obeyAll(fuse_req_t request, const string& text) {
  std::lock_guard<std::mutex> lock(guard);
  std::istringstream lines(text);
  for (string line; std::getline(lines, line);) {
    if (!obey(line)) {
      fuse_reply_err(request, EINVAL);
      return;
    }
  }
  fuse_reply_write(request, text.size());
}

static void onWrite(fuse_req_t request, fuse_ino_t number, const char* bytes, size_t size, off_t at,
                    fuse_file_info* info) {
  if (number == control->number) return obeyAll(request, string(bytes, size));
  wait(writeMillis);
  Operation operation(request, "write", number);
  if (!operation.needs(handleOf(info))) return;
  Node& file = *nodeOf(number);
  if (failingWrites.hits(file.path())) return operation.fail();
  off_t end = file.cached.size() + room();
  if (at >= end) return operation.end(ENOSPC);
  size = std::min<off_t>(size, end - at);
  change(file, Edit{++lastNumber, false, at, string(bytes, size)});
  fuse_reply_write(request, size);
}

// The number of the last edit or renaming: an fsync that starts now does not cover later ones.
static long latest() {
  std::lock_guard<std::mutex> lock(guard);
  return lastNumber;
}

static void onFsync(fuse_req_t request, fuse_ino_t number, int, fuse_file_info* info) {
  long upTo = latest();
  wait(fsyncMillis);
  Operation operation(request, "fsync", number);
  Handle& handle = handleOf(info);
  if (!operation.needs(handle)) return;
  Node& file = *handle.node;
  if (failingFsyncs.hits(file.path())) loseEdits(file);
  if (handle.failuresSeen != file.failures) {
    handle.failuresSeen = file.failures;
    return operation.fail();
  }
  storeFile(file, upTo);
  operation.end();
}

static void onFsyncdir(fuse_req_t request, fuse_ino_t number, int, fuse_file_info* info) {
  long upTo = latest();
  wait(fsyncMillis);
  Operation operation(request, "fsyncdir", number);
  Handle& handle = handleOf(info);
  if (!operation.needs(handle)) return;
  if (failingFsyncs.hits(handle.node->path())) return operation.fail();
  storeNames(*handle.node, upTo);
  operation.end();
}

static void onStatfs(fuse_req_t request, fuse_ino_t) {
  Operation operation(request);
  struct statvfs result = {};
  result.f_bsize = result.f_frsize = 4096;
  result.f_blocks = capacity / 4096;
  result.f_bfree = result.f_bavail = room() / 4096;
  result.f_namemax = 255;
  fuse_reply_statfs(request, &result);
}

static void onInit(void*, fuse_conn_info* connection) { connection->max_write = 1 << 20; }

static fuse_lowlevel_ops operations() {
  fuse_lowlevel_ops result = {};
  result.init = onInit;
  result.lookup = onLookup;
  result.forget = onForget;
  result.getattr = onGetattr;
  result.setattr = onSetattr;
  result.mkdir = onMkdir;
  result.create = onCreate;
  result.unlink = onUnlink;
  result.rmdir = onRmdir;
  result.rename = onRename;
  result.open = onOpen;
  result.opendir = onOpen;
  result.release = onRelease;
  result.releasedir = onRelease;
  result.readdir = onReaddir;
  result.read = onRead;
  result.write = onWrite;
  result.fsync = onFsync;
  result.fsyncdir = onFsyncdir;
  result.statfs = onStatfs;
  return result;
}

int main(int count, char** arguments) {
  root = known[FUSE_ROOT_ID] = create(true, 0755);  // the first number is FUSE_ROOT_ID
  root->users = 1;
  control = create(false, 0666);
  control->name = ".ctl";

  fuse_args args = FUSE_ARGS_INIT(count, arguments);
  fuse_cmdline_opts options;
  if (fuse_parse_cmdline(&args, &options) != 0 || !options.mountpoint) {
    fprintf(stderr, "usage: powerdisk [-f] DIR\n");
    return 2;
  }
  fuse_lowlevel_ops calls = operations();
  fuse_session* session = fuse_session_new(&args, &calls, sizeof calls, nullptr);
  if (!session || fuse_set_signal_handlers(session) != 0 ||
      fuse_session_mount(session, options.mountpoint) != 0) {
    return 1;
  }
  if (!options.foreground) fuse_daemonize(false);
#if FUSE_VERSION >= FUSE_MAKE_VERSION(3, 12)
  // With the default of ten threads, slow fsyncs would occupy all of them and block even statfs.
  fuse_loop_config* threads = fuse_loop_cfg_create();
  fuse_loop_cfg_set_max_threads(threads, 1000);
#else
  fuse_loop_config* threads = new fuse_loop_config{0, 10};  // it starts as many as it needs
#endif
  int result = fuse_session_loop_mt(session, threads);
  fuse_session_unmount(session);
  return result;
}
