/* The process of the service: starts the witness, writes its log, restarts it after a failure, and stops it. */
#include "service.h"
#include <stdio.h>

#define LOG_BYTES_MAX (10 * 1024 * 1024)
/* The first restart is quick, because servers keep their locks through a short outage of the witness. */
#define RESTART_MS_MIN 250
#define RESTART_MS_MAX 8000
/* From src/cli/exit-codes.ts. A restart would fail in the same way. */
#define EXIT_USAGE 2
#define EXIT_PROFILE 3

static const wchar_t *log_path;
static wchar_t *command;
static SERVICE_STATUS_HANDLE status_handle;
static HANDLE stop_request;

/* The file is open only for a moment, so it can be moved. If a reader prevents a rotation, the next line retries. */
static void append_to_log(const char *text, DWORD length) {
  WIN32_FILE_ATTRIBUTE_DATA found;
  if (GetFileAttributesExW(log_path, GetFileExInfoStandard, &found) && found.nFileSizeLow >= LOG_BYTES_MAX) {
    wchar_t previous[wcslen(log_path) + sizeof ".1"];
    MoveFileExW(log_path, wcscat(wcscpy(previous, log_path), L".1"), MOVEFILE_REPLACE_EXISTING);
  }
  DWORD sharing = FILE_SHARE_READ | FILE_SHARE_WRITE | FILE_SHARE_DELETE;
  HANDLE file = CreateFileW(log_path, FILE_APPEND_DATA, sharing, NULL, OPEN_ALWAYS, FILE_ATTRIBUTE_NORMAL, NULL);
  if (file == INVALID_HANDLE_VALUE) return;
  WriteFile(file, text, length, &length, NULL);
  CloseHandle(file);
}

static void log_line(const char *format, DWORD number) {
  char text[200], line[256];
  SYSTEMTIME now;
  GetLocalTime(&now);
  snprintf(text, sizeof text, format, number);
  append_to_log(line, snprintf(line, sizeof line, "%d-%02d-%02d %02d:%02d:%02d.%03d %s\r\n", now.wYear, now.wMonth,
                               now.wDay, now.wHour, now.wMinute, now.wSecond, now.wMilliseconds, text));
}

static DWORD WINAPI copy_to_log(HANDLE pipe) {
  char text[16384];
  for (DWORD length; ReadFile(pipe, text, sizeof text, &length, NULL);) append_to_log(text, length);
  return CloseHandle(pipe);
}

static void report(DWORD state, DWORD exit_code) {
  SERVICE_STATUS status = {
      .dwServiceType = SERVICE_WIN32_OWN_PROCESS,
      .dwCurrentState = state,
      .dwControlsAccepted = state == SERVICE_RUNNING ? SERVICE_ACCEPT_STOP | SERVICE_ACCEPT_SHUTDOWN : 0,
      .dwWin32ExitCode = exit_code == 0 ? NO_ERROR : ERROR_SERVICE_SPECIFIC_ERROR,
      .dwServiceSpecificExitCode = exit_code,
      .dwWaitHint = state == SERVICE_STOP_PENDING ? 2 * STOP_MS_MAX : 0,
  };
  SetServiceStatus(status_handle, &status);
}

static void WINAPI on_control(DWORD control) {
  if (control == SERVICE_CONTROL_STOP || control == SERVICE_CONTROL_SHUTDOWN) {
    report(SERVICE_STOP_PENDING, 0);
    SetEvent(stop_request);
  }
}

/* Waits until the witness ends or must stop. The end of its input stops it cleanly. Returns its exit code. */
static DWORD wait_for_end(HANDLE process, HANDLE input) {
  HANDLE events[] = {process, stop_request};
  DWORD exit_code;
  WaitForMultipleObjects(ARRAYSIZE(events), events, FALSE, INFINITE);
  CloseHandle(input);
  if (WaitForSingleObject(process, STOP_MS_MAX) == WAIT_TIMEOUT) {
    log_line("The witness did not stop within %lu s, so the service kills it", STOP_MS_MAX / 1000);
    TerminateProcess(process, EXIT_FAILURE);
    WaitForSingleObject(process, STOP_MS_MAX);
  }
  GetExitCodeProcess(process, &exit_code);
  CloseHandle(process);
  return exit_code;
}

/* Returns the exit code. */
static DWORD run_witness(void) {
  STARTUPINFOW startup = {.cb = sizeof startup, .dwFlags = STARTF_USESTDHANDLES};
  PROCESS_INFORMATION witness;
  HANDLE input, output;
  if (!CreatePipe(&startup.hStdInput, &input, NULL, 0) || !CreatePipe(&output, &startup.hStdOutput, NULL, 1 << 16))
    ExitProcess(GetLastError());
  startup.hStdError = startup.hStdOutput;
  SetHandleInformation(startup.hStdInput, HANDLE_FLAG_INHERIT, HANDLE_FLAG_INHERIT);
  SetHandleInformation(startup.hStdOutput, HANDLE_FLAG_INHERIT, HANDLE_FLAG_INHERIT);
  BOOL has_started = CreateProcessW(NULL, command, NULL, NULL, TRUE, DETACHED_PROCESS, NULL, NULL, &startup, &witness);
  if (has_started) log_line("The service started the witness as process %lu", witness.dwProcessId);
  else log_line("The service can't start the witness (error %lu of Windows). Install it again", GetLastError());
  CloseHandle(startup.hStdInput);
  CloseHandle(startup.hStdOutput);
  if (!has_started) {
    CloseHandle(input);
    CloseHandle(output);
    return EXIT_FAILURE;
  }
  CloseHandle(witness.hThread);
  HANDLE copier = CreateThread(NULL, 0, copy_to_log, output, 0, NULL);
  DWORD exit_code = wait_for_end(witness.hProcess, input);
  WaitForSingleObject(copier, 1000);
  CloseHandle(copier);
  log_line("The witness ended with exit code %lu", exit_code);
  return exit_code;
}

/* Returns 0 after a stop, or the exit code of a witness whose settings are wrong. */
static DWORD supervise(void) {
  for (DWORD pause_ms = RESTART_MS_MIN;; pause_ms = min(2 * pause_ms, RESTART_MS_MAX)) {
    ULONGLONG started_at = GetTickCount64();
    DWORD exit_code = run_witness();
    if (exit_code == EXIT_USAGE || exit_code == EXIT_PROFILE) {
      log_line("The service stops, because exit code %lu means that a setting is wrong. Install it again", exit_code);
      return exit_code;
    }
    if (GetTickCount64() - started_at > RESTART_MS_MAX) pause_ms = RESTART_MS_MIN;
    if (WaitForSingleObject(stop_request, pause_ms) != WAIT_TIMEOUT) return 0;
  }
}

/* Children join the job of this process, and Windows kills them when it ends, even by a crash. */
static BOOL prevent_orphans(void) {
  JOBOBJECT_EXTENDED_LIMIT_INFORMATION limits = {0};
  limits.BasicLimitInformation.LimitFlags =
      JOB_OBJECT_LIMIT_KILL_ON_JOB_CLOSE | JOB_OBJECT_LIMIT_DIE_ON_UNHANDLED_EXCEPTION;
  HANDLE job = CreateJobObjectW(NULL, NULL);
  return SetInformationJobObject(job, JobObjectExtendedLimitInformation, &limits, sizeof limits) &&
         AssignProcessToJobObject(job, GetCurrentProcess());
}

static void WINAPI service_main(DWORD count, wchar_t **words) {
  status_handle = RegisterServiceCtrlHandlerW(SERVICE_NAME, on_control);
  report(SERVICE_RUNNING, 0);
  report(SERVICE_STOPPED, supervise());
}

DWORD run_service(const wchar_t *log_file, wchar_t *command_line) {
  SERVICE_TABLE_ENTRYW services[] = {{SERVICE_NAME, service_main}, {0}};
  log_path = log_file;
  command = command_line;
  stop_request = CreateEventW(NULL, TRUE, FALSE, NULL);
  SetEnvironmentVariableW(L"LOCKSTEP_STOP_ON_EOF", L"yes");
  if (!prevent_orphans()) log_line("A frozen witness could outlive the service (error %lu of Windows)", GetLastError());
  return StartServiceCtrlDispatcherW(services) ? NO_ERROR : GetLastError();
}
