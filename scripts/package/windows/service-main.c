/*
 * The commands of lockstep-service.exe. Each exits with an error code of Windows, which is the same in all languages.
 *
 *   find                      succeeds if the service exists, and this user may manage services
 *   create DIRECTORY LINE     creates the service with this command line, gives it the directory, and starts it
 *   delete                    stops the service, and deletes it
 *   run LOG COMMAND...        for the service manager
 */
#include "service.h"
#include <aclapi.h>
#include <sddl.h>
#include <shlwapi.h>
#include <stdio.h>

/* A virtual account, which Windows creates with the service. `sc showsid lockstep-witness` shows its SID. */
#define ACCOUNT L"NT SERVICE\\" SERVICE_NAME
#define ACCOUNT_SID L"S-1-5-80-1063828756-2549331503-3572917804-1728153462-3362341750"
/* Administrators own the directory. They and the system have full control, and the account may modify. */
#define PERMISSIONS L"O:BAD:(A;OICI;FA;;;BA)(A;OICI;FA;;;SY)(A;OICI;0x1301bf;;;" ACCOUNT_SID L")"
#define POLL_MS 50

/* Replaces the permissions of the directory. Its contents inherit them. */
static DWORD restrict_directory(wchar_t *directory) {
  PSECURITY_DESCRIPTOR descriptor;
  PSID owner;
  PACL list;
  BOOL unused;
  if (!ConvertStringSecurityDescriptorToSecurityDescriptorW(PERMISSIONS, SDDL_REVISION_1, &descriptor, NULL) ||
      !GetSecurityDescriptorOwner(descriptor, &owner, &unused) ||
      !GetSecurityDescriptorDacl(descriptor, &unused, &list, &unused))
    return GetLastError();
  DWORD parts = OWNER_SECURITY_INFORMATION | DACL_SECURITY_INFORMATION | PROTECTED_DACL_SECURITY_INFORMATION;
  return SetNamedSecurityInfoW(directory, SE_FILE_OBJECT, parts, owner, NULL, list, NULL);
}

static DWORD create_service(SC_HANDLE manager, wchar_t *directory, const wchar_t *command_line) {
  SERVICE_DESCRIPTIONW description = {L"Determines which server of a Lockstep pair may be active."};
  /* For a crash of the service's own process. Windows repeats the last action. */
  SERVICE_FAILURE_ACTIONSW recovery = {.cActions = 1, .lpsaActions = &(SC_ACTION){SC_ACTION_RESTART, 1000}};
  DWORD error = restrict_directory(directory);
  if (error != NO_ERROR) return error;
  SC_HANDLE service =
      CreateServiceW(manager, SERVICE_NAME, L"Lockstep witness", SERVICE_ALL_ACCESS, SERVICE_WIN32_OWN_PROCESS,
                     SERVICE_AUTO_START, SERVICE_ERROR_NORMAL, command_line, NULL, NULL, NULL, ACCOUNT, NULL);
  BOOL has_started = service != NULL && ChangeServiceConfig2W(service, SERVICE_CONFIG_DESCRIPTION, &description) &&
                     ChangeServiceConfig2W(service, SERVICE_CONFIG_FAILURE_ACTIONS, &recovery) &&
                     StartServiceW(service, 0, NULL);
  return has_started ? NO_ERROR : GetLastError();
}

static DWORD delete_service(SC_HANDLE service) {
  SERVICE_STATUS status;
  for (DWORD waited_ms = 0; waited_ms < 3 * STOP_MS_MAX; waited_ms += POLL_MS) {
    if (!QueryServiceStatus(service, &status)) return GetLastError();
    if (status.dwCurrentState == SERVICE_STOPPED) return DeleteService(service) ? NO_ERROR : GetLastError();
    if (status.dwCurrentState == SERVICE_RUNNING) ControlService(service, SERVICE_CONTROL_STOP, &status);
    Sleep(POLL_MS);
  }
  return ERROR_SERVICE_REQUEST_TIMEOUT;
}

/* Returns the rest of this program's command line, with its quotes. */
static wchar_t *after_words(int count) {
  wchar_t *rest = GetCommandLineW();
  while (count-- > 0) rest = PathGetArgsW(rest);
  return rest;
}

int wmain(int count, wchar_t **words) {
  if (count < 2) {
    fputs("To install the service, run: lockstep witness install\n", stderr);
    return ERROR_BAD_ARGUMENTS;
  }
  if (count > 3 && wcscmp(words[1], L"run") == 0) return run_service(words[2], after_words(3));
  SC_HANDLE manager = OpenSCManagerW(NULL, NULL, SC_MANAGER_CREATE_SERVICE);
  if (manager == NULL) return GetLastError();
  if (count == 4 && wcscmp(words[1], L"create") == 0) return create_service(manager, words[2], words[3]);
  SC_HANDLE service = OpenServiceW(manager, SERVICE_NAME, SERVICE_QUERY_STATUS | SERVICE_STOP | DELETE);
  if (service == NULL) return GetLastError();
  if (wcscmp(words[1], L"delete") == 0) return delete_service(service);
  return wcscmp(words[1], L"find") == 0 ? NO_ERROR : ERROR_BAD_ARGUMENTS;
}
