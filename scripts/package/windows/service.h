/* lockstep-service.exe, which runs the witness as a Windows service. src/io/platform/windows-service.ts calls it. */
#include <windows.h>

#define SERVICE_NAME L"lockstep-witness"
/* The witness is killed if its clean stop takes longer. */
#define STOP_MS_MAX 10000

/* Runs the command as the service, until that is stopped. Returns an error code of Windows. */
DWORD run_service(const wchar_t *log_file, wchar_t *command_line);
