// An adjustable clock for one process. Preload this library and set OWN_CLOCK to a file whose
// 8 bytes hold the clock's offset in seconds. Changes take effect immediately. Monotonic clocks are
// not affected, just as when an administrator sets the time.
//
//   g++ -std=c++17 -O2 -shared -fPIC ownclock.cc -o ownclock

#include <dlfcn.h>
#include <fcntl.h>
#include <pthread.h>
#include <sys/mman.h>
#include <time.h>
#include <unistd.h>

#include <cstdlib>

using Clock = int (*)(clockid_t, timespec*);

static const volatile long* open() {
  const char* name = getenv("OWN_CLOCK");
  int file = name ? open(name, O_RDONLY) : -1;
  if (file < 0) return nullptr;
  void* content = mmap(nullptr, sizeof(long), PROT_READ, MAP_SHARED, file, 0);
  close(file);
  return content == MAP_FAILED ? nullptr : static_cast<const volatile long*>(content);
}

extern "C" int clock_gettime(clockid_t clock, timespec* time) noexcept {
  static const Clock real = reinterpret_cast<Clock>(dlsym(RTLD_NEXT, "clock_gettime"));
  static const volatile long* const ahead = open();
  int result = real(clock, time);
  if (ahead && clock == CLOCK_REALTIME) time->tv_sec += *ahead;
  return result;
}

// The kernel compares a deadline with the real clock, so idle pool threads would spin while this
// clock is behind. A monotonic deadline counts from the boot, and is far below 30 years.
extern "C" int pthread_cond_timedwait(pthread_cond_t* condition, pthread_mutex_t* mutex,
                                      const timespec* deadline) {
  static const volatile long* const ahead = open();
  clockid_t clock = deadline->tv_sec > 1'000'000'000 ? CLOCK_REALTIME : CLOCK_MONOTONIC;
  timespec real = *deadline;
  if (ahead && clock == CLOCK_REALTIME) real.tv_sec -= *ahead;
  return pthread_cond_clockwait(condition, mutex, clock, &real);
}
