# Writes the table of alarm_texts.h to OUT, from the dashboard's texts in the folder I18N and in the files MODULE_TEXTS.
cmake_minimum_required(VERSION 4.4)

# Appends the string at a path of the JSON to the variable rows, as a C string.
function(field_append json)
  string(JSON text GET "${json}" ${ARGN})
  string(REGEX REPLACE "{'([^']*)'}" "\\1" text "${text}") # a literal of vue-i18n
  string(REGEX REPLACE "([\\\"])" "\\\\\\1" text "${text}")
  set(rows "${rows}, \"${text}\"" PARENT_SCOPE)
endfunction()

# en and zh map kinds to texts. In a module's file, the texts are one level deeper: in en_member and zh_member.
function(rows_append en zh en_member zh_member)
  string(JSON left LENGTH "${en}")
  while(left GREATER 0)
    math(EXPR left "${left} - 1")
    string(JSON kind MEMBER "${en}" ${left})
    string(APPEND rows "    {\"${kind}\"")
    field_append("${en}" ${kind} ${en_member} title)
    field_append("${zh}" ${kind} ${zh_member} title)
    field_append("${zh}" ${kind} ${zh_member} advice)
    string(APPEND rows "},\n")
  endwhile()
  set(rows "${rows}" PARENT_SCOPE)
endfunction()

foreach(language en zh)
  file(READ ${I18N}/${language}.json all)
  string(JSON ${language} GET "${all}" alarm kinds)
endforeach()
rows_append("${en}" "${zh}" "" "")
foreach(file ${MODULE_TEXTS})
  file(READ ${file} all)
  string(JSON alarms ERROR_VARIABLE has_none GET "${all}" alarms)
  if(NOT has_none)
    rows_append("${alarms}" "${alarms}" en zh)
  endif()
endforeach()
file(WRITE ${OUT} "#include \"node/notify/admin/alarm_texts.h\"\n\nconst struct alarm_text alarm_texts[] = {\n${rows}    {0},\n};\n")
