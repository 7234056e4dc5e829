/*
 * Works around Wine, whose file mappings can't grow with their file, as LMDB expects on Windows. Loaded after
 * LMDB's add-on, this library makes each data file a sparse one of a fixed size, which never has to grow.
 */
#include <windows.h>
#include <dbghelp.h>

#define FILE_BYTES (1LL << 30)

NTSYSAPI LONG NTAPI NtCreateSection(HANDLE *, ACCESS_MASK, void *, LARGE_INTEGER *, ULONG, ULONG, HANDLE);

static LONG NTAPI create_whole_section(HANDLE *section, ACCESS_MASK access, void *attributes, LARGE_INTEGER *unused,
                                       ULONG protection, ULONG kind, HANDLE file) {
  LARGE_INTEGER size = {.QuadPart = FILE_BYTES};
  return NtCreateSection(section, access, attributes, &size, protection, kind, file);
}

/* LMDB looks this function up when it runs. */
static void *WINAPI find_function(HMODULE library, const char *name) {
  BOOL is_replaced = !IS_INTRESOURCE(name) && lstrcmpA(name, "NtCreateSection") == 0;
  return is_replaced ? (void *)create_whole_section : (void *)GetProcAddress(library, name);
}

/* The pages of a mapped file are all committed already, and Wine refuses to commit them again. */
static void *WINAPI allocate(void *address, SIZE_T size, DWORD kind, DWORD protection) {
  MEMORY_BASIC_INFORMATION region;
  if (address != NULL && VirtualQuery(address, &region, sizeof region) && region.Type == MEM_MAPPED) return address;
  return VirtualAlloc(address, size, kind, protection);
}

static void replace_import(HMODULE library, const char *name, void *replacement) {
  void *original = GetProcAddress(GetModuleHandleA("kernel32"), name);
  ULONG bytes, protection;
  void **slot = ImageDirectoryEntryToData(library, TRUE, IMAGE_DIRECTORY_ENTRY_IAT, &bytes);
  VirtualProtect(slot, bytes, PAGE_READWRITE, &protection);
  for (; bytes > 0; bytes -= sizeof *slot, slot++)
    if (*slot == original) *slot = replacement;
}

/* Node calls this in every add-on. */
__declspec(dllexport) void *napi_register_module_v1(void *environment, void *exports) {
  wchar_t file[4096];
  GetEnvironmentVariableW(L"WINE_LMDB_FILE", file, ARRAYSIZE(file));
  HMODULE lmdb = LoadLibraryW(file);
  replace_import(lmdb, "GetProcAddress", find_function);
  replace_import(lmdb, "VirtualAlloc", allocate);
  return exports;
}
